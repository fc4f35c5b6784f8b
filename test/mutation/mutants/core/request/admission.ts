import type { Mutant } from '../../../mutant.ts';

export const REQUEST_ADMISSION_MUTANTS = [
  {
    name: 'place-never-passed-on',
    realBug: 'a request that has waited for a socket keeps its place, until no call gets a turn',
    file: 'lib/core/request/admission.ts',
    find: '} finally {\n      this.#passOn();',
    replace: '} finally {',
  },
] as const satisfies readonly Mutant[];
