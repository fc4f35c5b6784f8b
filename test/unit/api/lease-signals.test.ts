import { expect, test } from 'vitest';
import type { Holdfast } from '../../../lib/index.ts';
import { guarantee } from '../../mutation/control.ts';
import { type Library, loadLibrary } from '../../mutation/load.ts';
import { Stage } from '../../support/stage/stage.ts';

type Open = (library: Library, holdfast: Holdfast) => Promise<{ readonly signal: AbortSignal }>;

/** The process's timers get no turn, as in a synchronous loop. */
async function abortsWithoutTimers(library: Library, open: Open): Promise<boolean> {
  for (const [pauseMs, stepMs] of [
    [20_000, 0],
    [0, 20_000],
    [20_000, -20_000],
  ] as const) {
    const stage = new Stage(library);
    const [a] = await stage.processes('a');
    const leased = await stage.run(open(library, a.holdfast));
    const { signal } = leased;
    a.clock.pause();
    await stage.advance(4_000);
    expect(leased.signal.aborted).toBe(false);
    await stage.advance(pauseMs);
    a.clock.stepWall(stepMs);
    expect(leased.signal).toBe(signal);
    if (!signal.aborted) return false;
  }
  return true;
}

guarantee(
  'reading the signal of several locks notices the end of their lease',
  { without: 'locks-signal-waits-for-a-timer' },
  (library) => abortsWithoutTimers(library, ({ locks }, a) => locks(a, ['x', 'y']).acquire()),
);

guarantee(
  'reading the signal of a member notices the end of its lease',
  { without: 'member-signal-waits-for-a-timer' },
  (library) => abortsWithoutTimers(library, ({ group }, a) => group(a, 'it').join()),
);

test.each<[string, Open]>([
  ['a lock', (_, a) => a.lock('it').acquire()],
  ['a leader', (_, a) => a.election('it').campaign('a')],
  ['a permit', ({ semaphore }, a) => semaphore(a, 'it', { permits: 2 }).acquire()],
  ['a slot', ({ slots }, a) => slots(a, 'it', { size: 2 }).acquire()],
])('reading the signal of %s notices the end of its lease', async (_, open) => {
  expect(await abortsWithoutTimers(await loadLibrary(), open)).toBe(true);
});
