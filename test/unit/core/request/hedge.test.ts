/** Programs whose timeout does not allow for a slow table: quiet ones, and those that have just started. */
import { describe, expect, test } from 'vitest';
import { rateLimit } from '../../../../lib/api/rate-limit.ts';
import { config } from '../../../../lib/config/index.ts';
import { group } from '../../../../lib/group/index.ts';
import type { Holdfast } from '../../../../lib/index.ts';
import { sequence } from '../../../../lib/naming/index.ts';
import { VirtualTable } from '../../../../lib/testing/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import type { Library } from '../../../mutation/load.ts';
import { Stage } from '../../../support/stage/stage.ts';
import { captureWarnings } from '../../../support/stage/warnings.ts';

const PAUSE_MS = 300_000;
const read = (holdfast: Holdfast) => holdfast.lock('it').explain();

/** Returns a process whose latest response was slow, and that has been idle since. */
async function afterSlowCall(roundTripMs: number, pauseMs = PAUSE_MS, lib?: Library) {
  const stage = new Stage(lib);
  const process = stage.process('api');
  stage.travelMs = roundTripMs / 2;
  await stage.run(read(process.holdfast));
  await stage.advance(pauseMs);
  process.sent.length = 0;
  return { stage, process, holdfast: process.holdfast, network: process.network };
}

async function timed(stage: Stage, call: Promise<unknown>): Promise<number> {
  const startMs = stage.clock.monotonicMs();
  await stage.run(call);
  return Math.round(stage.clock.monotonicMs() - startMs);
}

describe('a read after a slow call and a pause', () => {
  test.each([
    [1_100, 130_000],
    [2_500, 3_600_000],
    [4_800, 86_400_000],
  ])('takes one round trip of %i ms after %i ms', async (roundTripMs, pauseMs) => {
    const { stage, holdfast } = await afterSlowCall(roundTripMs, pauseMs);
    expect(await timed(stage, read(holdfast))).toBe(roundTripMs);
  });

  test('is repeated after a second if it is lost on a quick table', async () => {
    const { stage, holdfast, network } = await afterSlowCall(3_000);
    stage.travelMs = 100;
    network.onNext({ kind: 'drop' });
    expect(await timed(stage, read(holdfast))).toBeLessThanOrEqual(1_250);
  });

  test.each([300, 1_500, 3_500, 5_200])('ends soon after an outage of %i ms', async (outageMs) => {
    const { stage, holdfast, network } = await afterSlowCall(3_000);
    stage.travelMs = 5;
    network.isolate();
    stage.clock.startTimer(outageMs, () => network.heal());
    expect(await timed(stage, read(holdfast))).toBeLessThan(outageMs + 1_500);
  });
});

guarantee(
  'a hedge does not postpone the failure in an outage',
  { without: 'hedge-prolongs-an-outage' },
  async (lib) => {
    const { stage, holdfast, network } = await afterSlowCall(3_000, PAUSE_MS, lib);
    network.isolate();
    const failure = expect(read(holdfast)).rejects.toThrow('no response');
    return (await timed(stage, failure)) < 8_000;
  },
);

guarantee(
  'a read is still retried after its hedge has hung up',
  { without: 'hedge-reports-its-own-abort' },
  async (lib) => {
    const { stage, holdfast, network } = await afterSlowCall(3_000, PAUSE_MS, lib);
    stage.travelMs = 5;
    network.isolate();
    stage.clock.startTimer(5_200, () => network.heal());
    const outcomes = await stage.run(Promise.allSettled([read(holdfast)]));
    return outcomes.every(({ status }) => status === 'fulfilled');
  },
);

guarantee(
  'a hedge does not start the work of once in a function that has no time to record it',
  { without: 'hedge-starts-work-too-late' },
  async (lib) => {
    captureWarnings();
    const table = new lib.VirtualTable({ latency: { fromMs: 800, toMs: 800 } });
    let runs = 0;
    const api = table.function(
      'api',
      ({ holdfast }) => holdfast.handler((id: string) => lib.once(holdfast, id, () => (runs += 1))),
      { timeoutMs: 5_800 },
    );
    for (let delivery = 0; delivery < 3; delivery += 1) {
      await expect(table.clock.run(api.invoke('a'))).rejects.toThrow();
      await table.clock.advance(PAUSE_MS);
    }
    return runs === 0;
  },
);

test.each([
  ['a raised timeout', { kind: 'drop' }, 0],
  ['errors', { kind: 'reject', reason: 'unavailable' }, PAUSE_MS],
] as const)('no hedge prolongs the retries that follow %s', async (_, fault, pauseMs) => {
  const { stage, holdfast, network } = await afterSlowCall(2_400, pauseMs);
  stage.travelMs = 5;
  const first = network.onEvery(fault);
  stage.clock.startTimer(4_000, () => {
    first.end();
    network.isolate();
  });
  const tookMs = await timed(stage, expect(read(holdfast)).rejects.toThrow('no response'));
  expect(tookMs).toBeLessThan(pauseMs === 0 ? 12_000 : 7_000);
});

test('a slow call does not make callers who share their reads give up sooner', async () => {
  const failuresAfter = async (roundTripMs: number) => {
    const { stage, holdfast, network } = await afterSlowCall(roundTripMs, 0);
    stage.travelMs = 5;
    network.isolate();
    stage.clock.startTimer(5_800, () => network.heal());
    const views = Array.from({ length: 6 }, () => group(holdfast, 'it').view());
    const outcomes = await stage.run(Promise.allSettled(views));
    return outcomes.filter(({ status }) => status === 'rejected').length;
  };
  expect(await failuresAfter(800)).toBe(await failuresAfter(10));
});

test('a lost write after a slow call costs no read, and is retried after a second', async () => {
  const { stage, holdfast, network, process } = await afterSlowCall(3_000);
  stage.travelMs = 400;
  network.onNext({ kind: 'drop' });
  expect(await timed(stage, sequence(holdfast, 'it').next())).toBeLessThanOrEqual(1_850);
  expect(process.sent).not.toContain('read');
});

test.each([1_200, 1_800])(
  'rare takes use replies after %i ms, from a failure until the table is quick',
  async (ms) => {
    const { stage, holdfast } = await afterSlowCall(ms);
    const limit = rateLimit(holdfast, 'it', { limit: 10, perMs: 1_000 });
    const take = async (timeoutMs: number) => {
      await stage.advance(PAUSE_MS);
      return timed(stage, limit.tryTake('key', { timeoutMs }));
    };
    expect(await take(9_000)).toBeGreaterThan(2_000);
    await expect(take(2_000)).rejects.toThrow();
    expect([await take(2_000), await take(2_000)]).toEqual([ms, ms]);
    stage.travelMs = 5;
    await take(2_000);
    stage.travelMs = ms / 2;
    expect(await take(9_000)).toBeGreaterThan(2_000);
  },
);

test("one rate limit's timeout doesn't make another use late replies", async () => {
  const { stage, holdfast } = await afterSlowCall(1_200);
  const take = async (name: string, timeoutMs: number) => {
    await stage.advance(PAUSE_MS);
    const limit = rateLimit(holdfast, name, { limit: 10, perMs: 1_000 });
    return timed(stage, limit.tryTake('key', { timeoutMs }));
  };
  await expect(take('requests', 2_000)).rejects.toThrow();
  // A late reply would leave the retry under way, which the next call could overtake.
  expect(await take('mails', 9_000)).toBeGreaterThan(2_000);
  expect(await take('requests', 2_000)).toBe(1_200);
});

test.each([
  { next: 'the same key at once', key: 'a', gapMs: 0, waits: true },
  { next: 'the same key later', key: 'a', gapMs: 600, waits: false },
  { next: 'another key', key: 'b', gapMs: 0, waits: false },
])('after a late reply, a take of $next waits: $waits', async ({ key, gapMs, waits }) => {
  const { stage, holdfast } = await afterSlowCall(1_200);
  const limit = rateLimit(holdfast, 'it', { limit: 10, perMs: 1_000 });
  const take = (key: string) => timed(stage, limit.tryTake(key, { timeoutMs: 2_000 }));
  await stage.run(limit.tryTake('a'));
  await stage.advance(PAUSE_MS);
  await expect(take('a')).rejects.toThrow();
  await stage.advance(PAUSE_MS);
  expect(await take('a')).toBe(1_200);
  await stage.advance(gapMs);
  expect((await take(key)) > 1_200).toBe(waits);
});

test('bursts of takes on a slow table waste no units but those of failed calls', async () => {
  for (let seed = 1; seed <= 10; seed += 1) {
    const table = new VirtualTable({ seed, latency: { fromMs: 300, toMs: 700 } });
    const limitOf = (holdfast: Holdfast) =>
      rateLimit(holdfast, 'it', { burst: 100, limit: 1, perMs: 86_400_000 });
    const api = table.function(
      'api',
      ({ holdfast }) => holdfast.handler(() => limitOf(holdfast).tryTake('key')),
      { timeoutMs: 3_000 },
    );
    let allowed = 0;
    for (let call = 1; call <= 60; call += 1) {
      if ((await table.clock.run(api.invoke({}).catch(() => undefined)))?.allowed) allowed += 1;
      if (call % 3 === 0) await table.clock.advance(PAUSE_MS);
    }
    const left = await table.clock.run(limitOf(table.process('admin').holdfast).peek('key'));
    expect(allowed, `seed ${seed}`).toBeGreaterThan(55);
    expect(left.remaining, `seed ${seed}`).toBeGreaterThanOrEqual(40);
  }
});

test('a hedge sends nothing more once its call has ended', async () => {
  const { stage, holdfast, process } = await afterSlowCall(4_000);
  await expect(stage.run(holdfast.lock('it').explain({ timeoutMs: 1_500 }))).rejects.toThrow();
  await stage.advance(10_000);
  expect(process.sent).toEqual(['read', 'read']);
});

test('a read that is just too late answers its call if another was nearly as slow', async () => {
  const { stage, holdfast } = await afterSlowCall(800, 0);
  stage.travelMs = 600;
  expect(await timed(stage, read(holdfast))).toBe(1_200);
});

describe('a quiet reader of a document on a slow table', () => {
  /** Returns a reader whose last two reads have timed out. */
  async function staleReader(wayMs = 900) {
    captureWarnings();
    const stage = new Stage();
    const admin = config(stage.process('admin').holdfast, 'it');
    const { holdfast, network } = stage.process('api', { mode: 'lambda' });
    const document = config(holdfast, 'it');
    await stage.run(admin.publish('old').then(() => document.get()));
    network.setLatency({ fromMs: wayMs, toMs: wayMs });
    for (let count = 0; count < 2; count += 1) {
      await stage.advance(PAUSE_MS);
      expect(await timed(stage, document.get())).toBe(1_000);
    }
    await stage.advance(PAUSE_MS);
    return { stage, admin, holdfast, network, document };
  }

  test('dates a late response by its request, and gives it to no later caller', async () => {
    const { stage, admin, document } = await staleReader();
    const first = document.get();
    await stage.advance(950);
    await stage.run(admin.publish('new'));
    const second = document.get({ maxAgeMs: 0 });
    const { value, stale, ageMs = 0 } = await stage.run(first);
    expect([value, stale, Math.round(ageMs)]).toEqual(['old', false, 1_800]);
    expect(await stage.run(second)).toMatchObject({ value: 'new', stale: false });
  });

  test('waits longer only once if the table falls silent', async () => {
    const { stage, network, document } = await staleReader();
    network.isolate();
    expect(await timed(stage, document.get())).toBe(2_500);
    expect(await timed(stage, document.get())).toBe(1_000);
  });

  test.each([1_400, 2_400, 2_800])('does not wait for a table that is %i ms away', async (ms) => {
    const { stage, document } = await staleReader(ms);
    expect(await timed(stage, document.get())).toBe(1_000);
  });

  test('waits in vain only once if freezes hide how slow the table is', async () => {
    captureWarnings();
    const table = new VirtualTable();
    const { clock } = table;
    const api = table.function(
      'api',
      ({ holdfast }) => {
        const document = config(holdfast, 'it', { fallback: 0 });
        return holdfast.handler(() => document.get());
      },
      { timeoutMs: 30_000 },
    );
    await clock.run(api.invoke({}));
    table.setLatency({ fromMs: 2_800, toMs: 2_800 });
    const waits: number[] = [];
    for (let count = 0; count < 9; count += 1) {
      await clock.advance(PAUSE_MS);
      const startMs = clock.monotonicMs();
      await clock.run(api.invoke({}));
      waits.push(Math.round(clock.monotonicMs() - startMs));
    }
    expect(waits.filter((ms) => ms > 1_100)).toEqual([2_500]);
  });

  test('does not delay a caller with a signal who shares its request', async () => {
    const { stage, document } = await staleReader();
    const calls = [document.get(), document.get({ signal: new AbortController().signal })];
    expect(await timed(stage, Promise.all(calls))).toBe(1_000);
  });

  test('returns its cached value after a second if it has a signal', async () => {
    const { stage, document } = await staleReader();
    expect(await timed(stage, document.get({ signal: new AbortController().signal }))).toBe(1_000);
  });

  test('leaves a short invocation the time for its own work', async () => {
    const { stage, holdfast, document } = await staleReader();
    const handler = holdfast.handler(() => document.get());
    expect(await timed(stage, handler({}, { getRemainingTimeInMillis: () => 15_000 }))).toBe(1_000);
  });
});
