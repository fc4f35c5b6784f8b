/** Serves DynamoDB's requests from the memory engine, which has no wire protocol of its own. */

import { type Attributes, textOfAttributes } from '../../../lib/core/table/attribute.ts';
import type { HttpRequest } from '../../../lib/core/table/dynamo/attempt.ts';
import {
  type DynamoRequest,
  type Sender,
  WIRE_NAMES,
} from '../../../lib/core/table/dynamo/request.ts';
import type { Failure, WriteStatement } from '../../../lib/core/table/engine.ts';
import { MemoryTables } from '../../../lib/testing/emulator/tables.ts';
import { type Actor, type Network, serviceError } from './network.ts';

export const TABLE = 'memory';

/** What the stack's roles allow. A retry that needs more would fail only on AWS. */
const PERMISSIONS: Readonly<Record<string, readonly DynamoRequest['operation'][]>> = {
  garbage: ['scan', 'delete', 'update', 'put'],
  sentinel: ['get', 'query', 'update', 'delete'],
};
/** DynamoDB may end a page early, and a small table should have several. */
const ROWS_PER_PAGE = 3;

interface Input {
  readonly Key: Attributes;
  readonly Item: Attributes;
  readonly ExclusiveStartKey?: Attributes;
  readonly ExpressionAttributeNames?: Record<string, string>;
  readonly ExpressionAttributeValues?: Attributes;
  readonly ConditionExpression?: string;
  readonly UpdateExpression: string;
  readonly KeyConditionExpression: string;
  readonly FilterExpression: string;
  readonly ReturnValues?: string;
  readonly ScanIndexForward?: boolean;
  readonly Limit?: number;
}

export function senderOf(tables: MemoryTables, network: Network, actor: Actor): Sender {
  return {
    async send({ operation, input }, attempt) {
      attempt.request = { headers: {} } as HttpRequest;
      const isDenied = PERMISSIONS[actor.name]?.includes(operation) === false;
      if (isDenied) throw serviceError('AccessDeniedException', 400);
      const { output, dateMs } = await network.send(actor, WIRE_NAMES[operation], () => ({
        output: execute(tables, operation, input as unknown as Input),
        dateMs: 1_000 * Math.floor(actor.clock.wallMs() / 1_000),
      }));
      attempt.dateMs = dateMs;
      if (output instanceof Error) throw output;
      return output;
    },
    agents: [],
    // For the connections of earlier releases.
    ...{ dropIdleSockets() {} },
    close() {},
  };
}

function execute(tables: MemoryTables, kind: DynamoRequest['operation'], input: Input): object {
  const { Key: key, Item: item } = input;
  if (kind === 'get') return { Item: tables.peek({ table: TABLE, key }) };
  if (kind === 'scan') return scan(tables, input);
  if (kind === 'query') {
    const page = tables.query({
      ...commonOf(input),
      where: input.KeyConditionExpression,
      consistent: true,
      descending: input.ScanIndexForward === false || undefined,
      limit: input.Limit,
      after: input.ExclusiveStartKey,
    });
    return 'failure' in page
      ? invalid(page.failure)
      : { Items: page.items, LastEvaluatedKey: page.next };
  }
  const { ConditionExpression: condition, UpdateExpression: update } = input;
  const showsItem = input.ReturnValues === 'ALL_NEW';
  const statement = { ...commonOf(input), kind, key, item, condition, update, showsItem };
  const result = tables.write(statement as WriteStatement);
  if ('failure' in result) return invalid(result.failure);
  if (result.kind === 'applied') return { Attributes: result.item };
  return serviceError('ConditionalCheckFailedException', 400, { Item: result.item });
}

function scan(tables: MemoryTables, input: Input): object {
  const keyOf = ({ pk, sk }: Attributes) => ({ pk, sk }) as Attributes;
  const placeOf = (item: Attributes) => textOfAttributes(keyOf(item));
  const after = input.ExclusiveStartKey === undefined ? '' : placeOf(input.ExclusiveStartKey);
  const page = tables
    .itemsOf(TABLE)
    .filter((item) => placeOf(item) > after)
    .sort((one, other) => (placeOf(one) < placeOf(other) ? -1 : 1))
    .slice(0, ROWS_PER_PAGE);
  // The engine has no filters, but a condition on a copy of the row gives the same answer.
  const copies = new MemoryTables();
  const Items = page.filter((item) => {
    copies.write({ kind: 'put', table: TABLE, item });
    const filter = { ...commonOf(input), condition: input.FilterExpression };
    return copies.write({ ...filter, kind: 'put', item }).kind === 'applied';
  });
  const last = page[ROWS_PER_PAGE - 1];
  return { Items, LastEvaluatedKey: last && keyOf(last) };
}

function commonOf({ ExpressionAttributeNames: names, ExpressionAttributeValues: values }: Input) {
  return { table: TABLE, names, values };
}

function invalid({ message }: Failure): Error {
  return serviceError('ValidationException', 400, { message });
}
