import type { Library } from '../../mutation/load.ts';

/** Far more messages than the library remembers. */
const FILLERS_MAX = 100_000;

/**
 * The library emits each message once, so an earlier program would hide the warnings of this one.
 * Its memory is bounded: this fills it with unknown options until an old message comes again.
 */
export function forgetWarnings(library: Library): void {
  const { emitWarning } = process;
  let emitted = 0;
  process.emitWarning = () => {
    emitted += 1;
  };
  const warnsOf = (option: string) => {
    const before = emitted;
    new library.VirtualClock({ [option]: true });
    return emitted > before;
  };
  try {
    warnsOf('marker');
    for (let filler = 0; filler < FILLERS_MAX; filler += 1) {
      warnsOf(`filler${filler}`);
      if (filler % 100 === 0 && warnsOf('marker')) return;
    }
  } finally {
    process.emitWarning = emitWarning;
  }
  throw new Error('the library no longer forgets its warnings, so the check would miss some');
}
