import type { Mutant } from '../../mutant.ts';

export const TABLE_MUTANTS = [
  {
    name: 'snapshot-shares-inner-objects',
    realBug: 'calls that share an object all store its last value',
    file: 'lib/core/table/snapshot.ts',
    find: 'copy[at] = copyOf(member, copies);',
    replace: 'copy[at] = member;',
  },
  {
    name: 'options-read-late',
    realBug: 'a call that shares its options with the next call loses its condition',
    file: 'lib/core/table/snapshot.ts',
    find: 'return copy as Options;',
    replace: 'return given;',
  },
  {
    name: 'error-hides-its-cause',
    realBug: "an error doesn't say what the SDK has reported",
    file: 'lib/core/table/failure.ts',
    find: ', { cause });',
    replace: ', {});',
  },
  {
    name: 'value-silently-converted',
    realBug: 'NaN is stored as null',
    file: 'lib/core/table/value.ts',
    find: 'isScalar || Number.isFinite(value)',
    replace: "isScalar || typeof value === 'number'",
  },
] as const satisfies readonly Mutant[];
