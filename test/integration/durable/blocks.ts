import type { DurableContext } from '@aws/durable-execution-sdk-js';
import type { HoldfastError } from '../../../lib/index.ts';
import type { DurableHold, DurableOptions } from '../../../lib/integrations/durable/index.ts';
import type { Library } from '../../mutation/load.ts';
import { clock, type Execution, execute } from './rig.ts';

export const HOUR = { leaseMs: 3_600_000 };

export const NO_RETRY = { retryStrategy: () => ({ shouldRetry: false }) };

export type Branch = (context: DurableContext) => Promise<unknown>;

export const fail: Branch = (context) =>
  context.step(() => Promise.reject(new Error('no')), NO_RETRY);

export const failLater: Branch = async (context) => {
  await context.wait({ minutes: 1 });
  throw new Error('no');
};
export const forever = () => new Promise<never>(() => undefined);

/** Creates a table, on which executions contend for the lock with this name. */
export function open(library: Library, name = 'it') {
  const engine = new library.MemoryEngine({ clock });
  const observer = new library.Holdfast({ engine, clock, label: 'observer', mode: 'service' });
  return {
    engine,
    lock: observer.lock(name),
    run: (work: Execution['work'], more: Partial<Execution> = {}) =>
      execute({ library, engine, work, ...more }),
    /** Runs one block on the lock, and returns its result or the fields of its error. */
    block: (body: Body, options: Partial<DurableOptions> = {}, more: Partial<Execution> = {}) => {
      const work: Execution['work'] = (holdfast, context) =>
        library
          .usingDurably(context, holdfast.lock(name), body, { ...HOUR, ...options })
          .catch(describeError);
      return execute({ library, engine, work, ...more });
    },
  };
}

export type Body = (hold: DurableHold, context: DurableContext) => Promise<unknown>;

function describeError(error: HoldfastError) {
  return { ...error, message: error.message };
}
