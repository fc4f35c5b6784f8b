import { expect, test } from 'vitest';
import { sleep } from '../../../lib/core/util/clock.ts';
import type { Holdfast } from '../../../lib/index.ts';
import type { ClientClock } from '../../../lib/testing/index.ts';
import { type Library, loadLibrary } from '../../mutation/load.ts';
import { watchTimers } from '../../support/stage/open-timers.ts';
import { Stage } from '../../support/stage/stage.ts';

type Use = (library: Library, holdfast: Holdfast, clock: ClientClock) => Promise<unknown>;

const TABLES = { items: ['id'] } as const;

async function report({ config }: Library, holdfast: Holdfast) {
  const flags = config<number>(holdfast, 'flags', { report: true });
  await flags.publish(1);
  await flags.ready();
  return flags;
}

const USES: Record<string, Use> = {
  'a lock': (_, holdfast) => holdfast.lock('job').using(() => {}),
  'a lock with a session': (_, holdfast, clock) =>
    holdfast.lock('job').using(() => sleep(clock, 12_000)),
  'a lock whose session is idle': async (_, holdfast, clock) => {
    await holdfast.lock('job').using(() => sleep(clock, 12_000));
    await sleep(clock, 6_000);
  },
  'a leader': async (_, holdfast, clock) => {
    void holdfast.election('primary').lead('me', ({ signal }) => sleep(clock, 60_000, signal));
    await sleep(clock, 12_000);
  },
  'a schedule': async ({ schedule }, holdfast, clock) => {
    void schedule(holdfast, 'tidy', '*/5 * * * * *', () => {});
    await sleep(clock, 12_000);
  },
  'a claim': ({ claims }, holdfast) =>
    claims(holdfast, 'job').tryAcquire({ owner: 'me', leaseMs: 60_000 }),
  once: ({ once }, holdfast) => once(holdfast, 'parcel', () => 1),
  'a rate limit': ({ rateLimit }, holdfast) =>
    rateLimit(holdfast, 'mails', { limit: 1, perMs: 60_000 }).take(),
  'a quota': ({ quota }, holdfast) =>
    quota(holdfast, 'model', { limit: 10, perMs: 60_000 }).use(1, () => {}),
  ids: ({ ids }, holdfast) => ids(holdfast, 'orders').ready(),
  'a membership': ({ group }, holdfast) => group(holdfast, 'servers').join(),
  'a reader that reports': report,
  'a reader that has reported': async (library, holdfast) =>
    (await report(library, holdfast)).stop(),
  'a transaction': ({ transactions }, holdfast) =>
    transactions(holdfast, { tables: TABLES }).transact((tx) => tx.put('items', { id: 'a' })),
  'an invocation': (_, holdfast) =>
    holdfast.handler(() => holdfast.lock('job').using(() => {}))(undefined, {
      getRemainingTimeInMillis: () => 10_000,
    }),
};

async function start() {
  const library = await loadLibrary();
  const stage = new Stage(library, TABLES);
  const { holdfast, clock } = stage.process('test', { sockets: 50 });
  return { library, stage, holdfast, clock, timers: watchTimers(clock) };
}

test.each(Object.entries(USES))('close() leaves no timer after %s', async (_, use) => {
  const { library, stage, holdfast, clock, timers } = await start();
  await stage.run(use(library, holdfast, clock));
  expect(await stage.run(holdfast.close().then(timers))).toEqual([]);
});

test('a call after close() leaves no timer', async () => {
  const { stage, holdfast, timers } = await start();
  await stage.run(holdfast.close());
  expect(await stage.run(holdfast.lock('job').explain().then(timers))).toEqual([]);
});
