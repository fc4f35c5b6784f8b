import type { Mutant } from '../mutant.ts';

export const TESTING_MUTANTS = [
  {
    name: 'reset-keeps-the-caches',
    realBug: 'a test empties the table, and the instance still answers from its caches',
    file: 'lib/testing/reset-memory.ts',
    find: 'noteReset(client.table);',
    replace: '',
  },
  {
    name: 'memory-table-keeps-a-buffer',
    realBug: "a test reads a Buffer, whose toString() gives the text, and production's does not",
    file: 'lib/testing/emulator/value.ts',
    find: 'return new Uint8Array(bytes);',
    replace: 'return bytes;',
  },
  {
    name: 'history-tells-a-buffer-from-its-bytes',
    realBug: 'a read by a Buffer never lags behind, so a test misses a stale read',
    file: 'lib/testing/item-history.ts',
    find: "value && 'B' in value ? hexOf(value.B) : value",
    replace: 'value',
  },
  {
    name: 'reset-keeps-the-holds',
    realBug: 'a test empties the table, and the next one waits for a lock that it forgot',
    file: 'lib/testing/reset-memory.ts',
    find: 'for (const listener of platform.thawListeners) listener();',
    replace: '',
  },
] as const satisfies readonly Mutant[];
