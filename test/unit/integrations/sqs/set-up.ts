import { onTestFinished, vi } from 'vitest';
import { decodeItem } from '../../../../lib/core/table/codec.ts';
import type { ConsumeOptions, SqsHandler } from '../../../../lib/integrations/sqs/index.ts';
import {
  type LocalSqsEvent,
  type SqsEventOptions,
  sqsEvent,
  type VirtualEnvironment,
} from '../../../../lib/testing/index.ts';
import type { Transaction, Transactions } from '../../../../lib/transaction/index.ts';
import type { Library } from '../../../mutation/load.ts';
import * as surface from '../../../mutation/surface.ts';
import { captureErrorLog } from '../../../support/stage/error-log.ts';

export const WAYS = ['consumeOnce', 'consumeInTransaction'] as const;
export type Way = (typeof WAYS)[number];

/** Both report failures. */
export const STANDARD = 'arn:aws:sqs:eu-west-1:123456789012:parcels';
export const FIFO = `${STANDARD}.fifo`;
export const ROUND_TRIP_MS = 4;
const TABLES = { shop: ['id'] } as const;

export interface Parcel {
  id: string;
  cents?: number;
}

export type Environment = VirtualEnvironment & { readonly shop: Transactions };
/** Runs before a message takes effect. Gets a transaction only in `consumeInTransaction`. */
export type Step = (parcel: Parcel, environment: Environment, tx?: Transaction) => unknown;

/** A batch of a standard queue. A string stands for a parcel with that id. */
export function standard(
  parcels: readonly (string | object)[],
  options: SqsEventOptions<Parcel> = {},
): LocalSqsEvent {
  const bodies = parcels.map((each) => (typeof each === 'string' ? { id: each } : each));
  return sqsEvent(bodies as Parcel[], { queue: STANDARD, ...options });
}

/** A batch of a FIFO queue, in which the first letter of an id is the group. */
export function fifo(parcels: readonly (string | object)[]): LocalSqsEvent {
  return standard(parcels, { queue: FIFO, group: ({ id = 'a' }) => id.charAt(0) });
}

export function numbered(count: number, prefix = 'p'): string[] {
  return Array.from({ length: count }, (_, index) => `${prefix}${index}`);
}

/** Creates a table in virtual time, on which a test deploys consumers. */
export function setUp(library: Library = surface) {
  vi.stubEnv('HOLDFAST_REPORTING_QUEUES', `${STANDARD}, ${FIFO}`);
  onTestFinished(() => void vi.unstubAllEnvs());
  const latency = { fromMs: ROUND_TRIP_MS / 2, toMs: ROUND_TRIP_MS / 2 };
  const table = new library.VirtualTable({ tables: TABLES, latency });
  const items = () => table.engine.tables.itemsOf('shop').map((item) => decodeItem(item, Number));
  let functions = 0;

  function deploy(create: (environment: Environment) => SqsHandler, timeoutMs = 30_000) {
    const init = (environment: VirtualEnvironment) => {
      const shop = library.transactions(environment.holdfast, { tables: TABLES });
      return environment.holdfast.handler(create({ ...environment, shop }));
    };
    const fn = table.function(`consumer-${++functions}`, init, { timeoutMs });
    /** `failed` has the positions of the messages that Lambda is told to deliver again. */
    async function deliver(event: LocalSqsEvent) {
      const startMs = table.clock.monotonicMs();
      const [result] = await table.clock.run(Promise.allSettled([fn.invoke(event)]));
      const roundTrips = (table.clock.monotonicMs() - startMs) / ROUND_TRIP_MS;
      const ids = event.Records.map(({ messageId }) => messageId);
      if (result.status === 'rejected') return { failed: [...ids.keys()], error: result.reason };
      const failed = result.value.batchItemFailures.map((it) => ids.indexOf(it.itemIdentifier));
      return { failed, roundTrips };
    }
    return { fn, deliver };
  }

  const worked: string[] = [];
  /** Deploys a consumer whose effect is to append each parcel's id to {@link effects}. */
  function deployList(way: Way, step: Step = () => {}, options: ConsumeOptions<Parcel> = {}) {
    const given = { id: (parcel: Parcel) => parcel.id, ...options };
    return deploy((environment) => {
      const work = async (parcel: Parcel) => {
        const result = await step(parcel, environment);
        if (result === undefined) worked.push(parcel.id);
        return result;
      };
      const append = async (tx: Transaction, parcel: Parcel) => {
        const { ids = [] } = (await tx.get<{ ids: string[] }>('shop', { id: 'list' })) ?? {};
        tx.put('shop', { id: 'list', ids: [...ids, `${parcel.id}`] });
        return step(parcel, environment, tx);
      };
      return way === 'consumeOnce'
        ? library.consumeOnce(environment.holdfast, 'ship', work, given)
        : library.consumeInTransaction(environment.shop, 'ship', append, given);
    });
  }
  const effects = () => [...worked, ...items().flatMap(({ ids = [] }) => ids as string[])];

  return { table, log: captureErrorLog(), items, deploy, deployList, effects };
}
