/** `resign()` and `transferTo()` beside the callback of `lead`. */
import { describe, expect, test } from 'vitest';
import { sleep } from '../../../lib/core/util/clock.ts';
import type { Leadership, RestartOptions } from '../../../lib/index.ts';
import { guarantee } from '../../mutation/control.ts';
import { type Library, loadLibrary } from '../../mutation/load.ts';
import { Stage } from '../../support/stage/stage.ts';
import { allowWarning, captureWarnings } from '../../support/stage/warnings.ts';

type Work = (leadership: Leadership, stage: Stage) => Promise<unknown>;

const WAYS: Readonly<Record<string, (leadership: Leadership) => Promise<unknown>>> = {
  resign: (leadership) => leadership.resign(),
  release: (leadership) => leadership.release(),
  transferTo: (leadership) => leadership.transferTo('green'),
};

/** Lets blue lead with `work`, while green waits for a short term of its own. */
async function lead(library: Library, work: Work, options?: RestartOptions) {
  const stage = new Stage(library);
  const [blue, green] = await stage.processes('blue', 'green');
  const seen = { terms: [] as Leadership[], end: 'running' as unknown, nextMs: Infinity };
  const body = (leadership: Leadership) => {
    seen.terms.push(leadership);
    return work(leadership, stage);
  };
  const noteEnd = (end: unknown) => (seen.end = end);
  blue.holdfast.election('it').lead('blue', body, options).then(noteEnd, noteEnd);
  await stage.advance(500);
  void green.holdfast.election('it').lead('green', () => (seen.nextMs = stage.clock.monotonicMs()));
  await stage.advance(500);
  return { stage, seen, leadership: seen.terms[0] as Leadership };
}

describe.each(Object.entries(WAYS))('%s', (_, giveUp) => {
  guarantee(
    'from outside stops the callback, and lets it finish its step',
    { without: { 'resignation-overtakes-the-callback': 'waitsForStep' } },
    async (library) => {
      let endMs = Infinity;
      const { stage, seen, leadership } = await lead(library, async (own, { clock }) => {
        while (!own.signal.aborted) await sleep(clock, 8_000);
        endMs = clock.monotonicMs();
        return 'stopped';
      });
      const result = giveUp(leadership);
      await stage.advance(30_000);
      expect(await result).toEqual({ outcome: 'released' });
      return {
        waitsForStep: seen.nextMs >= endMs,
        handsOverThen: seen.nextMs < endMs + 2_000,
        returnsResult: seen.end === 'stopped',
      };
    },
  );

  guarantee(
    'from outside waits for closeTimeoutMs at most',
    { without: 'resignation-waits-for-good' },
    async (library) => {
      allowWarning('HOLDFAST_STILL_RUNNING');
      const { stage, seen, leadership } = await lead(library, () => new Promise(() => {}));
      void giveUp(leadership);
      await stage.advance(13_000);
      return seen.nextMs < Infinity;
    },
  );

  guarantee(
    'inside the callback releases at once',
    { without: 'resignation-waits-for-itself' },
    async (library) => {
      const { stage, seen } = await lead(library, async (own, { clock }) => {
        await sleep(clock, 2_000);
        await giveUp(own);
      });
      await stage.advance(3_000);
      return seen.nextMs < Infinity;
    },
  );
});

guarantee(
  'no restart follows a resignation from outside, however the callback ends',
  { without: { 'dismissed-leader-campaigns-again': 'afterReport' } },
  async (library) => {
    captureWarnings();
    const failure = new Error('the consumer was stopped');
    const reported: unknown[] = [];
    const play = async (toError: (reason: unknown) => unknown, options?: RestartOptions) => {
      const work: Work = async (own) => Promise.reject(toError(await own.whenEnded()));
      const { stage, seen, leadership } = await lead(library, work, options);
      await stage.run(leadership.resign());
      await stage.advance(40_000);
      return seen.terms.length === 1 ? seen.end : 'leads again';
    };
    const onError = (error: unknown) => reported.push(error);
    return {
      afterAbort: (await play((reason) => reason)) === undefined,
      afterBareAbort: (await play(() => new DOMException('stop', 'AbortError'))) === undefined,
      afterError: (await play(() => failure)) === failure,
      afterReport: (await play(() => failure, { onError })) === undefined,
      reports: reported[0] === failure,
    };
  },
);

test('a callback that resigns too ends the wait of a resignation from outside', async () => {
  const warnings = captureWarnings();
  const { stage, leadership } = await lead(await loadLibrary(), async (own) => {
    await own.whenEnded();
    await own.resign();
    await new Promise(() => {});
  });
  const results = await stage.run(Promise.all([leadership.resign(), leadership.resign()]), 1_000);
  expect(results).toEqual([{ outcome: 'released' }, { outcome: 'released' }]);
  expect(warnings).toEqual([]);
});

test('the step that a resignation from outside waits for can still guard its commit', async () => {
  let guardOfLastStep: unknown;
  const { stage, seen, leadership } = await lead(await loadLibrary(), async (own, { clock }) => {
    await own.whenEnded();
    await sleep(clock, 2_000);
    guardOfLastStep = own.guard();
    return 'committed';
  });
  const guard = leadership.guard();
  await stage.run(leadership.resign());
  await stage.advance(1_000);
  expect(seen.end).toBe('committed');
  expect(guardOfLastStep).toEqual(guard);
  expect(() => leadership.guard()).toThrow(expect.objectContaining({ code: 'hold-ended' }));
});

test('a step that outlasts the wait of a resignation can no longer guard its commit', async () => {
  allowWarning('HOLDFAST_STILL_RUNNING');
  const { stage, leadership } = await lead(await loadLibrary(), () => new Promise(() => {}));
  await stage.run(leadership.resign());
  expect(() => leadership.guard()).toThrow(expect.objectContaining({ code: 'hold-ended' }));
});
