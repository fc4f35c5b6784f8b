import { describe, expect, test } from 'vitest';
import { type Config, config } from '../../../../lib/config/index.ts';
import type { Holdfast } from '../../../../lib/index.ts';
import { VirtualTable } from '../../../../lib/testing/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { collectUntilStable } from '../../../support/garbage.ts';
import { Stage } from '../../../support/stage/stage.ts';
import { allowWarning } from '../../../support/stage/warnings.ts';

const REFUSED = 'config-missing';

type Handler = (
  event: unknown,
  context: { getRemainingTimeInMillis(): number },
) => Promise<unknown>;
type Start = (
  flag: Config<string>,
  holdfast: Holdfast,
  sleep: (durationMs: number) => Promise<unknown>,
) => Promise<Handler> | Handler;

function currentOf(flag: Config<string>): string {
  try {
    return flag.current;
  } catch (error) {
    return (error as { code: string }).code;
  }
}

/** Publishes `on`, and deploys a function whose initialization is `start`. */
async function deploy(start: Start, { library = { VirtualTable, config }, concurrency = 1 } = {}) {
  const table = new library.VirtualTable();
  const { clock } = table;
  const admin = library.config(table.process('admin').holdfast, 'flag');
  await clock.run(admin.publish('on'));
  const fn = table.function(
    'fn',
    ({ holdfast, sleep }) =>
      start(library.config(holdfast, 'flag', { fallback: 'fallback' }), holdfast, sleep),
    { concurrency, timeoutMs: 60_000 },
  );
  const switchOff = () => clock.run(admin.publish('off')).then(() => clock.advance(60_000));
  const invoke = (event?: string) => clock.run(fn.invoke(event));
  return { clock, network: fn.network, switchOff, invoke };
}

/** Reads at the start, and again only for the event `get`. */
const readingOnRequest: Start = async (flag, holdfast) => {
  await flag.ready();
  expect(flag.current).toBe('on');
  return holdfast.handler(async (event) => {
    if (event === 'get') await flag.get();
    return currentOf(flag);
  });
};

describe('in Lambda, `current`', () => {
  for (const [concurrency, without] of [
    [1, 'current-outlives-its-invocation'],
    [4, 'current-shared-by-overlapping-invocations'],
  ] as const) {
    guarantee(
      `needs a read in each invocation, with a concurrency of ${concurrency}`,
      { without },
      async (library) => {
        const { switchOff, invoke } = await deploy(readingOnRequest, { library, concurrency });
        const seen = [await invoke(), await invoke('get'), await invoke()];
        await switchOff();
        seen.push(await invoke(), await invoke('get'));
        return seen.join() === [REFUSED, 'on', REFUSED, REFUSED, 'off'].join();
      },
    );
  }

  guarantee(
    'accepts the read of middleware around the wrapper',
    { without: 'read-of-middleware-does-not-count' },
    async (library) => {
      const start: Start = (flag, holdfast) => {
        const inner = holdfast.handler(async () => currentOf(flag));
        return (event, context) => flag.get().then(() => inner(event, context));
      };
      const { switchOff, invoke } = await deploy(start, { library });
      const first = await invoke();
      await switchOff();
      return `${first} ${await invoke()}` === 'on off';
    },
  );

  for (const concurrency of [1, 4]) {
    guarantee(
      `accepts the read of middleware late in a long handler, with a concurrency of ${concurrency}`,
      { without: 'read-of-middleware-expires' },
      async (library) => {
        const start: Start = (flag, holdfast, sleep) => {
          const inner = holdfast.handler(() => sleep(40_000).then(() => currentOf(flag)));
          return (event, context) => flag.get().then(() => inner(event, context));
        };
        const { invoke } = await deploy(start, { library, concurrency });
        return `${await invoke()} ${await invoke()}` === 'on on';
      },
    );

    guarantee(
      `accepts one read for all records of a batch, with a concurrency of ${concurrency}`,
      { without: { 'each-record-is-a-request': 'servesBatch' } },
      async (library) => {
        const start: Start = (flag, holdfast, sleep) => {
          const inner = holdfast.handler(() => sleep(10_000).then(() => currentOf(flag)));
          return async (event, context) => {
            if (event === 'get') await flag.get();
            const seen = new Set<string>();
            for (let record = 0; record < 4; record += 1) seen.add(await inner(event, context));
            return [...seen].join();
          };
        };
        const { invoke } = await deploy(start, { library, concurrency });
        return {
          servesBatch: (await invoke('get')) === 'on',
          refusesNextBatch: (await invoke()) === REFUSED,
        };
      },
    );
  }

  guarantee(
    "needs another read in Lambda's retry, which has the same request id",
    { without: 'retry-is-the-same-request' },
    async (library) => {
      const start: Start = async (flag, holdfast, sleep) => {
        const inner = await readingOnRequest(flag, holdfast, sleep);
        return (event, context) => inner(event, Object.assign(context, { awsRequestId: 'same' }));
      };
      const { switchOff, invoke } = await deploy(start, { library });
      await invoke('get');
      await switchOff();
      return (await invoke()) === REFUSED;
    },
  );

  test.each<[string, (flag: Config<string>) => unknown, string]>([
    ['a publication', (flag) => flag.publish('own'), 'own'],
    [
      'a rollout that keeps it on a version that it has never read',
      (flag) => flag.publish('own', { rollout: { steps: [{ percent: 0, forMs: 60_000 }] } }),
      REFUSED,
    ],
    ['valueFor()', (flag) => flag.valueFor('user'), 'on'],
    ['the event of a watch', (flag) => flag.watch().next(), 'on'],
    ['stop()', (flag) => flag.stop(), 'fallback'],
    ['a look at the history', (flag) => flag.history(), REFUSED],
  ])('after %s', async (_, act, expected) => {
    const { invoke } = await deploy((flag, holdfast) =>
      holdfast.handler(async () => {
        await act(flag);
        return currentOf(flag);
      }),
    );
    expect(await invoke()).toBe(expected);
  });

  test('keeps its value after a read that has failed', async () => {
    const { switchOff, network, invoke } = await deploy(readingOnRequest);
    await invoke('get');
    await switchOff();
    network.isolate();
    expect(await invoke('get')).toBe('on');
  });

  test('follows the invocations that beginInvocation() announces', async () => {
    const { invoke } = await deploy((flag, holdfast) => async (event, context) => {
      holdfast.beginInvocation(context);
      if (event === 'get') await flag.get();
      return currentOf(flag);
    });
    expect([await invoke('get'), await invoke()]).toEqual(['on', REFUSED]);
  });

  test('without the wrapper, throws once no invocation can have lasted since the read', async () => {
    const { clock, invoke } = await deploy(async (flag) => {
      await flag.ready();
      return async () => currentOf(flag);
    });
    await invoke();
    await clock.advance(29 * 60_000);
    expect(await invoke()).toBe('on');
    await clock.advance(2 * 60_000);
    expect(await invoke()).toBe(REFUSED);
  });
});

describe('in a service, `current`', () => {
  async function begin(library = { config }, stage = new Stage()) {
    const admin = library.config(stage.process('admin').holdfast, 'flag');
    await stage.run(admin.publish('on'));
    const server = stage.process('server');
    const flag = library.config(server.holdfast, 'flag', { fallback: 'fallback' });
    const switchOff = () => stage.run(admin.publish('off')).then(() => stage.advance(6_000));
    return { stage, server, flag, switchOff };
  }

  test('throws until a read has begun, and sends nothing', async () => {
    const { flag, server, stage } = await begin();
    expect(() => flag.current).toThrow('await ready() or get()');
    expect(server.sent).toEqual([]);
    const ready = flag.ready();
    expect(flag.current).toBe('fallback');
    await stage.run(ready);
  });

  guarantee(
    'polls from its first use on, and not before',
    { without: { 'unpolled-current-stays-old': 'followsChange' } },
    async (library) => {
      const { flag, server, stage, switchOff } = await begin(library, new Stage(library));
      await stage.run(flag.get());
      server.sent.length = 0;
      await stage.advance(30_000);
      const isQuietBefore = server.sent.length === 0;
      for (let use = 0; use < 50; use += 1) expect(flag.current).toBe('on');
      await stage.advance(600_000);
      const pollsOnce = server.sent.length < 200;
      await switchOff();
      return { isQuietBefore, pollsOnce, followsChange: currentOf(flag) === 'off' };
    },
  );

  guarantee(
    'throws until the first poll if nothing has refreshed it for a minute',
    { without: { 'first-use-gets-an-old-value': 'refusesOld' } },
    async (library) => {
      const { flag, stage, switchOff } = await begin(library, new Stage(library));
      await stage.run(flag.get());
      await switchOff();
      await stage.advance(60_000);
      const refusesOld = [currentOf(flag), currentOf(flag)].every((seen) => seen === REFUSED);
      await stage.advance(1_000);
      return { refusesOld, recovers: currentOf(flag) === 'off' };
    },
  );

  test.each<[string, (flag: Config<string>) => unknown]>([
    ['ready()', (flag) => flag.ready()],
    ['get()', (flag) => flag.get()],
    ['stop()', (flag) => flag.stop()],
  ])('names ready() for an old value, and serves that in an outage after %s', async (_, act) => {
    allowWarning('HOLDFAST_KEEPS_FAILING');
    const { flag, server, stage } = await begin();
    await stage.run(flag.get());
    await stage.advance(86_400_000);
    server.isCutOff = () => true;
    expect(() => flag.current).toThrow('await ready()');
    await stage.run(Promise.resolve(act(flag)));
    expect(flag.current).toBe('on');
  });

  test('catches up at once with a head that another reader polls', async () => {
    const { flag, server, stage, switchOff } = await begin();
    await stage.run(flag.get());
    await stage.run(config(server.holdfast, 'flag').ready());
    await switchOff();
    await stage.advance(120_000);
    expect(currentOf(flag)).toBe(REFUSED);
    await stage.advance(100);
    expect(flag.current).toBe('off');
  });

  guarantee(
    'ends the polls of an object that a request has made and dropped',
    { without: 'polls-keep-a-dropped-reader' },
    async (library) => {
      const { server, stage } = await begin(library, new Stage(library));
      const serve = async () => {
        const flag = library.config(server.holdfast, 'flag');
        await stage.run(flag.get());
        expect(flag.current).toBe('on');
        return new WeakRef(flag.reader.cache);
      };
      await collectUntilStable([await serve()]);
      await stage.advance(10_000);
      server.sent.length = 0;
      await stage.advance(60_000);
      return server.sent.length === 0;
    },
  );

  test('ends the polls of its first use with stop()', async () => {
    const { flag, server, stage, switchOff } = await begin();
    await stage.run(flag.get());
    void flag.current;
    flag.stop();
    server.sent.length = 0;
    await switchOff();
    await stage.advance(120_000);
    expect([flag.current, server.sent]).toEqual(['on', []]);
  });

  test('stays as it is after stop(), until the program reads again', async () => {
    const { flag, stage, switchOff } = await begin();
    await stage.run(flag.ready());
    flag.stop();
    await switchOff();
    const useTwice = async () => {
      void flag.current;
      await stage.advance(1_000);
      return flag.current;
    };
    expect(await useTwice()).toBe('on');
    await stage.run(flag.get({ maxAgeMs: Infinity }));
    expect(await useTwice()).toBe('off');
  });

  test('asks a failing table once in a poll interval, and leaves the fallback after it', async () => {
    allowWarning('HOLDFAST_CONFIG_FALLBACK');
    const { flag, server, stage } = await begin();
    server.isCutOff = () => true;
    await stage.run(flag.get());
    const before = server.sent.length;
    const useFor = async (seconds: number) => {
      for (let use = 0; use < 10 * seconds; use += 1) {
        void flag.current;
        await stage.advance(100);
      }
    };
    await useFor(15);
    expect(server.sent.length - before).toBeLessThanOrEqual(6);
    server.isCutOff = () => false;
    await useFor(10);
    expect(flag.current).toBe('on');
  });
});
