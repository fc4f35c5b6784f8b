import type { Mutant } from '../../mutant.ts';

export const RUNTIME_MUTANTS = [
  {
    name: 'results-taken-for-options',
    realBug: 'close() as the callback of a promise warns of the fields of its result',
    file: 'lib/core/runtime/misplaced-options.ts',
    find: '.every(looksLikeOption)',
    replace: '.length > 0',
  },
  {
    name: 'frozen-answer-passes-for-new',
    realBug: 'a program caches an answer from before a freeze as new',
    file: 'lib/core/runtime/read-after-freeze.ts',
    find: 'frozenMs <= requestTimeoutMs',
    replace: 'true',
  },
  {
    name: 'retries-all-at-once',
    realBug: 'the callers of one process keep running into each other',
    file: 'lib/core/runtime/serial-retries.ts',
    find: 'all.getOrInsertComputed(row,',
    replace: 'new Map<string, RowRetries>().getOrInsertComputed(row,',
  },
  {
    name: 'instance-of-one-copy',
    realBug: 'another bundle of the same version refuses the instance',
    file: 'lib/core/runtime/runtime.ts',
    find: "Symbol.for('holdfast.runtime')",
    replace: "Symbol('holdfast.runtime')",
  },
  {
    name: 'each-caller-sits-out-the-outage',
    realBug: 'in an outage, the last of 30 callers gets its error after three minutes',
    file: 'lib/core/runtime/call-queue.ts',
    find: 'if (failure?.retryable) this.#outage',
    replace: 'if (false) this.#outage',
  },
  {
    name: 'number-taken-for-an-index',
    realBug: "lock('shard', n) gives every shard the same lock",
    file: 'lib/core/runtime/misplaced-options.ts',
    find: 'collection === null) return false;',
    replace: 'collection === null) return Number.isInteger(value);',
  },
] as const satisfies readonly Mutant[];
