/** `resign()` and `transferTo()` beside the callback of `lead`. */
import { describe, expect, test } from 'vitest';
import { sleep } from '../../../lib/core/util/clock.ts';
import type { Election, Leadership, RestartOptions } from '../../../lib/index.ts';
import { guarantee } from '../../mutation/control.ts';
import { type Library, loadLibrary, loadUnusedLibrary } from '../../mutation/load.ts';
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
    "from the callback's own timer lets the callback finish its step",
    { without: 'own-resignation-overtakes-the-callback' },
    async (library) => {
      let endMs = Infinity;
      const { stage, seen } = await lead(library, async (own, { clock }) => {
        void sleep(clock, 2_000).then(() => giveUp(own));
        while (!own.signal.aborted) await sleep(clock, 8_000);
        endMs = clock.monotonicMs();
      });
      await stage.advance(12_000);
      expect(seen.nextMs).toBeLessThan(Infinity);
      return seen.nextMs >= endMs;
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
    "in the callback's last line doesn't delay the next leader",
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

test('a callback that resigns and hangs is replaced after closeTimeoutMs, with a warning', async () => {
  const warnings = captureWarnings();
  const { stage, seen } = await lead(await loadUnusedLibrary(), async (own) => {
    await own.resign();
    await new Promise(() => {});
  });
  await stage.advance(8_000);
  expect(seen.nextMs).toBe(Infinity);
  await stage.advance(4_000);
  expect(seen.nextMs).toBeLessThan(Infinity);
  expect(warnings).toEqual([expect.stringContaining('has not ended in time')]);
});

guarantee(
  'a release with a commit lets the callback finish its step',
  { without: 'commit-resigns-at-once' },
  async (library) => {
    const stage = new Stage(library, { memory: ['pk', 'sk'], items: ['id'] });
    const [blue, green] = await stage.processes('blue', 'green');
    let isWorking = true;
    void blue.holdfast.election('it').lead('blue', async (own) => {
      await library.transactions(blue.holdfast, { tables: { items: ['id'] } }).transact((tx) => {
        tx.put('items', { id: 'last' });
        tx.release(own);
      });
      await sleep(stage.clock, 3_000);
      isWorking = false;
    });
    await stage.advance(100);
    return stage.run(green.holdfast.election('it').lead('green', () => !isWorking)).then(Boolean);
  },
);

guarantee(
  'a process can exit as soon as its resignation, or its lead(), has returned',
  {
    without: {
      'resignation-returns-before-the-release': 'afterHandler',
      'lead-returns-before-the-release': 'afterLead',
    },
  },
  async (library) => {
    const isFreeAfter = async (exit: (election: Election) => Promise<unknown>) => {
      const stage = new Stage(library);
      const [blue] = await stage.processes('blue');
      await stage.run(exit(blue.holdfast.election('it')));
      return stage.ledger.count('released') > 0;
    };
    const resignInHandler = (election: Election) =>
      new Promise((exit) => {
        void election.lead('blue', (own) => {
          queueMicrotask(() => void own.resign().then(exit));
          return own.whenEnded();
        });
      });
    return {
      afterHandler: await isFreeAfter(resignInHandler),
      afterLead: await isFreeAfter((election) => election.lead('blue', (own) => own.resign())),
    };
  },
);

test("the release of a slot under keep() waits for the callback's step too", async () => {
  const library = await loadLibrary();
  const stage = new Stage(library);
  const open = (label: string) => library.slots(stage.process(label).holdfast, 'it', { size: 1 });
  let isWorking = true;
  void open('first').keep(async (slot) => {
    void sleep(stage.clock, 500).then(() => slot.release());
    await sleep(stage.clock, 9_000);
    isWorking = false;
  });
  await stage.advance(100);
  expect(await stage.run(open('next').keep(() => isWorking))).toBe(false);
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
