import type { Runtime } from '../runtime/runtime.ts';
import type { Engine } from '../table/engine.ts';

/** The instance's runtime, and the engine for transactions, which `transactions()` can replace. */
export interface TransactionRuntime extends Runtime {
  readonly engine: Engine;
}
