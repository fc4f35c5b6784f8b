import type { Engine, Failed } from '../../lib/table/engine.ts';

const DENIED: Failed = {
  kind: 'failed',
  failure: { reason: 'access-denied', retryable: false, message: 'not authorized to write' },
};

/** Returns the table as it looks with the permissions of `grantReader`. */
export function readOnly(engine: Engine): Engine {
  return {
    get: (...call) => engine.get(...call),
    batchGet: (...call) => engine.batchGet(...call),
    query: (...call) => engine.query(...call),
    transactGet: (...call) => engine.transactGet(...call),
    write: async () => DENIED,
    transactWrite: async () => DENIED,
  };
}
