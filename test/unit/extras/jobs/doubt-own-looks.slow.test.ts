/** A callback that passes its signal to Holdfast has not looked at it, whichever call it makes. */
import { expect, test } from 'vitest';
import { SUBJECTS } from '../../../contract/subjects.ts';
import { REASON, Trial } from '../../../contract/trial.ts';
import { loadLibrary } from '../../../mutation/load.ts';

const library = await loadLibrary();

/** Returns a signal with own members, as a job's has after its abort, and the places that use them. */
function watchedSignal() {
  const controller = new AbortController();
  const { signal } = controller;
  const looks = new Set<string>();
  const abort = (): void => {
    const throwReason = () => {
      throw REASON;
    };
    const members = { aborted: true, reason: REASON, throwIfAborted: throwReason };
    controller.abort(REASON);
    for (const [name, value] of Object.entries(members)) {
      const get = (): unknown => {
        const place = `${new Error('look').stack?.split('\n')[2]}`;
        // The subjects read it too, and derive signals from it.
        if (!/test\/contract|AbortSignal.any/.test(place)) looks.add(`${name} ${place.trim()}`);
        return value;
      };
      Object.defineProperty(signal, name, { get });
    }
  };
  return { signal, abort, looks };
}

const withSignal = Object.entries(SUBJECTS).filter(([, { takes }]) => takes?.includes('signal'));

test.each(withSignal)('%s reads an aborted signal without its own members', async (_, subject) => {
  for (const afterMs of [undefined, 7, 700]) {
    const trial = await new Trial(library).blocked(subject);
    const { signal, abort, looks } = watchedSignal();
    if (afterMs === undefined) abort();
    else trial.stage.clock.startTimer(afterMs, abort);
    await trial.end(trial.call({ signal }));
    await trial.stage.advance(1_000);
    expect([...looks]).toEqual([]);
  }
});
