import type { Failure } from '../../../lib/core/table/engine.ts';
import { resending } from './faults.ts';
import { type Finding, failedWith, holds } from './finding.ts';
import type { Fixture } from './fixture.ts';

/** Permissions that programs need, each with its purpose. */
const PURPOSES = {
  GetItem: 'to read a lock, a document or a group',
  BatchGetItem: 'to watch several documents with one request',
  Query: 'to list members, names and the history of documents',
  PutItem: 'to publish documents, to claim names, and for transactions',
  UpdateItem: 'for locks and everything else that is held',
  DeleteItem: 'to leave groups and to remove old versions of documents',
  ConditionCheckItem: 'for guards, and for transactions that only read some items',
} as const;

/** Sends one request of each kind. */
export async function checkPermissions(fixture: Fixture): Promise<Finding> {
  const { engine, table, ttl, clock } = fixture;
  const key = fixture.key('permissions');
  const [where, values] = ['pk = :pk', { ':pk': key.pk }];
  const condition = 'attribute_not_exists(pk)';
  const check = { kind: 'check', table, key, condition } as const;
  const tries: Record<keyof typeof PURPOSES, () => Promise<object>> = {
    GetItem: () => engine.get({ table, key, consistent: true }),
    BatchGetItem: () => engine.batchGet({ table, keys: [key], consistent: false }),
    Query: () => engine.query({ table, where, values, consistent: true }),
    PutItem: () => engine.write({ kind: 'put', table, item: { ...key, ttl } }),
    UpdateItem: () => engine.write({ kind: 'update', table, key, update: 'REMOVE n' }),
    DeleteItem: () => engine.write({ kind: 'delete', table, key }),
    ConditionCheckItem: () => engine.transactWrite([check]),
  };
  const lacking: string[] = [];
  const denials: object[] = [];
  let finding = holds(`all ${Object.keys(PURPOSES).length} are there`);
  for (const [action, purpose] of Object.entries(PURPOSES)) {
    const send = tries[action as keyof typeof PURPOSES];
    const { failure } = (await resending(clock, send)) as { failure?: Failure };
    if (failure === undefined) continue;
    const isTransaction = action === 'ConditionCheckItem';
    if (failure.reason === 'access-denied') {
      lacking.push(`dynamodb:${action} ${purpose}`);
      denials.push({ failure });
    } else if (isTransaction && failure.reason === 'unsupported') {
      finding = holds('all that a table without transactions needs are there');
    } else {
      const missing = lacking.length === 0 ? '' : `; missing: ${lacking.join('; ')}`;
      return failedWith([...denials, { failure }], `${action}: ${failure.message}${missing}`);
    }
  }
  if (lacking.length === 0) return finding;
  return failedWith(denials, `missing: ${lacking.join('; ')}`);
}
