import type { Mutant } from '../../../mutant.ts';

export const REQUEST_ADMISSION_MUTANTS = [
  {
    name: 'place-never-passed-on',
    realBug: 'a request that has waited for a socket keeps its place, until no call gets a turn',
    file: 'lib/core/request/admission.ts',
    find: '-= 1;\n      this.#passOn();',
    replace: '-= 1;',
  },
  {
    name: 'burst-floods-the-sockets',
    realBug: 'a large batch times out on a healthy table, and costs the lock around it',
    file: 'lib/core/request/admission.ts',
    find: 'parts.sockets ?? Infinity',
    replace: 'Infinity',
  },
  {
    name: 'queue-sits-out-an-outage',
    realBug: 'in an outage, the last call of a batch fails only after all others have timed out',
    file: 'lib/core/request/admission.ts',
    find: '> this.#parts.outageMaxMs',
    replace: '> Infinity',
  },
  {
    name: 'release-waits-for-the-batch',
    realBug: 'a batch holds all its locks until the last is taken',
    file: 'lib/core/request/admission.ts',
    find: 'waitedMs <= this.#parts.requestTimeoutMs',
    replace: 'true',
  },
] as const satisfies readonly Mutant[];
