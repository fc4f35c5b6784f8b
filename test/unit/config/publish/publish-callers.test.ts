import { expect, test } from 'vitest';
import { runtimeOf } from '../../../../lib/core/runtime/runtime.ts';
import { guarantee } from '../../../mutation/control.ts';
import type { Library } from '../../../mutation/load.ts';
import { Configs, Listener } from '../../../support/features/configs.ts';
import { Call } from '../../../support/stage/call.ts';

async function published(library?: Library) {
  const configs = new Configs(library);
  const [process] = await configs.stage.processes('a');
  const limits = configs.of(process, { pollMs: 1_000 });
  await configs.publishes(limits, 0);
  return { configs, stage: configs.stage, process, limits };
}

guarantee(
  'updates of one process cost a bounded amount each',
  { without: { 'updates-all-start-over': 'runsAreBounded' } },
  async (library) => {
    const { stage, limits } = await published(library);
    const callers = 30;
    let runs = 0;
    const increment = () =>
      limits.update((value) => {
        runs += 1;
        return { uploads: (value?.uploads ?? 0) + 1 };
      });
    stage.ledger.clear();
    await stage.run(Promise.all(Array.from({ length: callers }, increment)));
    const { requests } = stage.ledger.bill('a');
    expect((await stage.run(limits.get())).value.uploads).toBe(callers);
    return { runsAreBounded: runs <= 2 * callers, requestsAreBounded: requests <= 6 * callers };
  },
);

guarantee(
  'a publication never starts after its signal has aborted',
  { without: 'publication-outlives-its-caller' },
  async (library) => {
    const { configs, stage, process, limits } = await published(library);
    process.network.onNextWrite({ kind: 'delay', byMs: 1_000 });
    void limits.publish({ uploads: 1 });
    const stop = new AbortController();
    const { signal } = stop;
    const calls = [
      limits.publish({ uploads: 2 }, { signal }),
      limits.update(() => ({ uploads: 3 }), { signal }),
      limits.delete({ signal }),
      limits.rollback({ to: 1, signal }),
    ].map((call) => new Call(call));
    await stage.advance(200);
    stop.abort('enough');
    await stage.advance(1);
    expect(calls.map(({ error }) => error)).toEqual(calls.map(() => 'enough'));
    await stage.advance(10_000);
    return configs.head().version === 2;
  },
);

guarantee(
  'a queued publication keeps its own timeout',
  { without: { 'publication-waits-past-its-timeout': 'givesUpInTime' } },
  async (library) => {
    const { configs, stage, process, limits } = await published(library);
    process.network.onNextWrite({ kind: 'delay', byMs: 1_000 });
    const timeouts = [undefined, 100, 5_000];
    const [, hasty] = timeouts.map(
      (timeoutMs) => new Call(limits.publish({ uploads: 1 }, { timeoutMs })),
    );
    await stage.advance(200);
    const hasGivenUp = /nothing was published/.test(`${hasty?.error}`);
    await stage.advance(10_000);
    return { givesUpInTime: hasGivenUp, othersArePublished: configs.head().version === 3 };
  },
);

guarantee(
  'watches outlast expired credentials, also if they start meanwhile',
  { without: { 'watch-ends-with-its-credentials': 'goOn' } },
  async (library) => {
    const { configs, stage, process, limits } = await published(library);
    const watch = () =>
      (['latest', 'every'] as const).map(
        (mode) => new Listener((signal) => limits.watch({ mode, signal })),
      );
    const early = watch();
    await stage.advance(1_000);
    process.failing = { reason: 'access-denied', retryable: true, message: 'expired' };
    const late = watch();
    await configs.publishes(configs.of(stage.process('b')), 1);
    await stage.advance(20_000);
    process.failing = undefined;
    await stage.advance(20_000);
    const all = [...early, ...late];
    return {
      goOn: all.every(({ isOver }) => !isOver),
      catchUp: all.every(({ events }) => events.at(-1)?.version === 2),
    };
  },
);

test('a timeout of 0 publishes if nobody else does', async () => {
  const { stage, limits } = await published();
  const options = { timeoutMs: 0 };
  await stage.run(limits.publish({ uploads: 1 }, options));
  await stage.run(limits.update(() => ({ uploads: 2 }), options));
  await stage.run(limits.rollback(options));
  expect(await stage.run(limits.delete(options))).toEqual({ version: 5 });
});

test('an update that hangs or throws affects no other, and one may publish itself', async () => {
  const { stage, limits } = await published();
  void limits.update(() => new Promise(() => {}));
  const failing = new Call(limits.update(() => Promise.reject('no')));
  const nesting = limits.update(async (value) => {
    if (value?.uploads === 0) await limits.update(() => ({ uploads: 1 }));
    return { uploads: 2 };
  });
  expect(await stage.run(nesting)).toEqual({ version: 3 });
  expect(failing.error).toBe('no');
});

test('in an outage, calls end with their signal at once, or a request after their timeout', async () => {
  const { stage, process, limits } = await published();
  process.network.isolate();
  const stop = new AbortController();
  const waits = (options: object) =>
    [
      limits.converged(options),
      limits.publish({ uploads: 1 }, options),
      limits.update(() => ({ uploads: 1 }), options),
    ].map((call) => new Call<unknown>(call));
  const [timed, signaled] = [waits({ timeoutMs: 100 }), waits({ signal: stop.signal })];
  const watcher = new Listener((signal) => limits.watch({ signal }));
  await stage.advance(50);
  stop.abort('enough');
  watcher.stop();
  await stage.advance(1);
  expect(signaled.map(({ error }) => error)).toEqual(signaled.map(() => 'enough'));
  expect([watcher.isOver, watcher.error]).toEqual([true, undefined]);
  await stage.advance(100 + runtimeOf(process.holdfast).client.requestTimeoutMs);
  for (const { error } of timed) expect(error).toMatchObject({ code: 'store-unavailable' });
});

test('closing ends queued publications, and waits for the one that is under way', async () => {
  const { configs, stage, process, limits } = await published();
  process.network.onNextWrite({ kind: 'delay', byMs: 500 });
  const calls = [1, 2].map((uploads) => new Call(limits.publish({ uploads })));
  await stage.advance(100);
  await stage.run(process.holdfast.close());
  await stage.advance(1);
  for (const { error } of calls) expect(error).toMatchObject({ code: 'closed' });
  await stage.advance(10_000);
  expect(configs.head().version).toBe(1);
});
