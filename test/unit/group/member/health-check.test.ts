import { expect, test, vi } from 'vitest';
import { sleep } from '../../../../lib/core/util/clock.ts';
import { membersOf } from '../../../../lib/group/rows.ts';
import { guarantee } from '../../../mutation/control.ts';
import type { Library } from '../../../mutation/load.ts';
import { GroupStage } from '../../../support/features/groups.ts';
import { Call } from '../../../support/stage/call.ts';
import { watchTimers } from '../../../support/stage/open-timers.ts';
import { captureWarnings } from '../../../support/stage/warnings.ts';

const PERIOD_MS = 3_000;

/** A member whose first check has passed. A test then replaces `server.check`. */
async function startServer(library?: Library, leaseMs = 15_000) {
  const warnings = captureWarnings();
  const stage = new GroupStage(library);
  const a = stage.process('a');
  const server: { check: () => unknown } = { check: () => true };
  const signals: AbortSignal[] = [];
  const check = (signal: AbortSignal): boolean => {
    signals.push(signal);
    return server.check() as boolean;
  };
  const membership = await stage.enters(a, { check, leaseMs });
  // From here on, each whole period ends shortly after a check.
  await stage.advance(100);
  const stored = () => membersOf(stage.memberRows())[0];
  const status = () => (stored()?.unhealthy ? 'unhealthy' : stored()?.state);
  return { stage, a, server, signals, membership, warnings, stored, status };
}

guarantee(
  'only three contrary checks in a row change the health of a member',
  {
    without: {
      'failing-check-is-not-published': 'followsTheRule',
      'scattered-failures-add-up': 'followsTheRule',
      'one-pass-revives-a-member': 'followsTheRule',
    },
  },
  async (library) => {
    const { stage, server, status, warnings } = await startServer(library);
    const results = '--+--+----++-+++---';
    const healths = '++++++++-------+++-';
    let seen = '';
    for (const result of results) {
      server.check = () => result === '+';
      await stage.advance(PERIOD_MS);
      seen += status() === 'active' ? '+' : '-';
    }
    return { followsTheRule: seen === healths, warnsEachTime: warnings.length === 2 };
  },
);

test.each<[string, () => unknown]>([
  ['returns a response', () => new Response(null, { status: 500 })],
  ['returns nothing', () => {}],
  ['throws', () => JSON.parse('{')],
  ['rejects with nothing', () => Promise.reject()],
  ['rejects with a bare object', () => Promise.reject(Object.create(null))],
])('followers avoid a member whose check %s, until it recovers', async (_, check) => {
  const { stage, server, membership } = await startServer();
  const b = stage.process('b');
  await stage.enters(b);
  const told = stage.watches(b);
  const balancer = stage.group(b).balancer();
  const owners = () => Array.from({ length: 20 }, (_, key) => balancer.owner(key).id);
  await stage.advance(100);
  const before = owners();
  expect(before).toContain('a');
  server.check = check;
  await stage.advance(4 * PERIOD_MS);
  expect(owners()).not.toContain('a');
  server.check = () => true;
  await stage.advance(4 * PERIOD_MS);
  expect(owners()).toEqual(before);
  expect(told.words).toEqual(['snapshot', 'updated a', 'updated a']);
  expect(stage.group(b).current?.members[0]).not.toHaveProperty('unhealthy');
  expect(membership.signal.aborted).toBe(false);
});

guarantee(
  'a check without a result for nine seconds takes its member out',
  { without: { 'hung-check-counts-once': 'isOut', 'hung-check-is-awaited': 'isOut' } },
  async (library) => {
    const { stage, server, status, signals } = await startServer(library);
    server.check = () => sleep(stage.clock, 10_000).then(() => Promise.reject(new Error('late')));
    await stage.advance(PERIOD_MS + 8_800);
    const waits = status() === 'active' && signals.length === 2;
    await stage.advance(200);
    const isOut = status() === 'unhealthy';
    await stage.advance(PERIOD_MS);
    return { waits, isOut, isAborted: signals[1]?.aborted === true };
  },
);

guarantee(
  'a pause of the process during a check takes no member out',
  { without: 'pause-fails-a-check' },
  async (library) => {
    const { stage, a, server, warnings } = await startServer(library, 60_000);
    server.check = async () => {
      await sleep(a.clock, 200);
      await sleep(a.clock, 200);
      return true;
    };
    await stage.advance(PERIOD_MS);
    a.clock.pause();
    await stage.advance(10_000);
    a.clock.resume();
    await stage.advance(PERIOD_MS);
    return warnings.length === 0;
  },
);

guarantee(
  'a sick member that recovers while it drains stays draining',
  { without: ['checks-outlive-drain', 'drain-keeps-unhealthy'] },
  async (library) => {
    const { stage, server, membership, status } = await startServer(library);
    server.check = () => false;
    await stage.advance(3 * PERIOD_MS);
    server.check = () => sleep(stage.clock, 1_000).then(() => true);
    await stage.advance(3 * PERIOD_MS);
    expect(status()).toBe('unhealthy');
    void membership.drain(60_000);
    await stage.advance(20_000);
    return status() === 'draining';
  },
);

for (const [ending, without] of [
  ['drain', { 'aborted-check-counts': 'isQuiet' }],
  ['close', { 'aborted-check-counts': 'isQuiet' }],
  ['leave', { 'checks-outlive-leave': 'haveEnded' }],
  ['replacement', { 'checks-outlive-replacement': 'haveEnded' }],
] as const) {
  guarantee(`a ${ending} ends the checks, without a warning`, { without }, async (library) => {
    const { stage, a, server, membership, signals, warnings } = await startServer(library);
    server.check = () => sleep(stage.clock, 8_000).then(() => true);
    await stage.advance(PERIOD_MS);
    if (ending === 'drain') void membership.drain(60_000);
    if (ending === 'close') void a.holdfast.close();
    if (ending === 'leave') void membership.leave();
    if (ending === 'replacement') await stage.enters(stage.process('new'), { id: 'a' });
    await stage.advance(30_000);
    return {
      haveEnded: signals.length === 2,
      isAborted: signals[1]?.aborted === true,
      isQuiet: warnings.length === 0,
    };
  });
}

test('a change of health and an update keep each other', async () => {
  const { stage, server, membership, stored } = await startServer();
  server.check = () => false;
  await stage.advance(3 * PERIOD_MS - 105);
  await stage.run(membership.update({ weight: 0 }));
  await stage.advance(100);
  expect(stored()).toMatchObject({ state: 'draining', unhealthy: true, weight: 0 });
  await stage.run(membership.update({ zone: 'z' }));
  expect(stored()).toMatchObject({ state: 'draining', unhealthy: true });
  server.check = () => true;
  await stage.advance(4 * PERIOD_MS);
  expect(stored()).toMatchObject({ state: 'active', weight: 0, zone: 'z' });
});

test.each([15_000, 120_000])(
  'with a lease of %i ms, checks go on in an outage, and their result is published after it',
  async (leaseMs) => {
    const { stage, a, server, signals, status } = await startServer(undefined, leaseMs);
    for (const expected of ['unhealthy', 'active']) {
      const before = signals.length;
      server.check = () => expected === 'active';
      a.network.isolate();
      await stage.advance(10 * PERIOD_MS);
      expect(signals.length - before).toBe(10);
      a.network.heal();
      await stage.advance(15 * PERIOD_MS);
      expect(status()).toBe(expected);
    }
  },
);

guarantee(
  'a member that falls sick while it rejoins comes back as unhealthy',
  { without: 'sick-member-rejoins-as-active' },
  async (library) => {
    const { stage, a, server, membership, status, stored } = await startServer(library);
    const { incarnation } = membership;
    a.network.isolate();
    await stage.until(() => membership.state === 'rejoining');
    server.check = () => false;
    await stage.advance(2 * PERIOD_MS);
    let endThirdCheck: ((result: boolean) => void) | undefined;
    server.check = () => new Promise((resolve) => (endThirdCheck = resolve));
    await stage.until(() => endThirdCheck !== undefined);
    a.network.heal();
    const queries = a.count('query');
    await stage.until(() => a.count('query') > queries);
    endThirdCheck?.(false);
    await stage.until(() => stored()?.incarnation !== incarnation);
    return status() === 'unhealthy';
  },
);

guarantee(
  'a change of health that waits for its turn is dropped when the member leaves',
  { without: 'obsolete-health-is-written' },
  async (library) => {
    const { stage, server, membership, warnings } = await startServer(library);
    server.check = () => false;
    await stage.advance(3 * PERIOD_MS - 105);
    void membership.update({ zone: 'z' });
    await stage.until(() => warnings.length > 0);
    await stage.run(membership.leave());
    // The join, the update, and the departure.
    return stage.head()?.revision === 3;
  },
);

guarantee(
  'a check keeps its process alive only while join() waits',
  {
    without: {
      'process-exits-before-the-first-pass': 'staysAtFirst',
      'check-keeps-the-process-alive': 'mayExitLater',
    },
  },
  async (library) => {
    const stage = new GroupStage(library);
    const a = stage.process('a');
    const timers = vi.spyOn(a.clock, 'startTimer');
    const keepsAlive = () => timers.mock.calls.some(([, , options]) => options?.keepsProcessAlive);
    const check = () => sleep(stage.clock, 1_000).then(() => true);
    const joining = stage.group(a).join({ check, leaseMs: 600_000 });
    await stage.advance(500);
    const staysAtFirst = keepsAlive();
    await stage.run(joining);
    timers.mockClear();
    await stage.advance(30_000);
    return { staysAtFirst, mayExitLater: !keepsAlive() };
  },
);

test('a check costs no request, and a change of health two write units', async () => {
  const { stage, server } = await startServer(undefined, 600_000);
  stage.ledger.clear();
  await stage.advance(30_000);
  expect(stage.ledger.bill().requests).toBe(0);
  server.check = () => false;
  await stage.advance(30_000);
  expect(stage.ledger.bill()).toEqual({ requests: 2, readUnits: 0, writeUnits: 2 });
});

test('an unhealthy member warns of a new cause after a minute, and never of the same one', async () => {
  const { stage, server, warnings } = await startServer();
  server.check = () => Promise.reject(new Error('no database'));
  await stage.advance(15_000);
  server.check = () => Promise.reject(new Error('no disk'));
  await stage.advance(45_000);
  expect(warnings).toEqual([expect.stringContaining('no database')]);
  await stage.advance(300_000);
  expect(warnings.slice(1)).toEqual([expect.stringContaining('no disk')]);
});

test('a check whose every error differs warns after 0, 1, 3, and 7 minutes', async () => {
  const { stage, server, signals, warnings } = await startServer();
  server.check = () => Promise.reject(new Error(`request ${signals.length} failed`));
  await stage.advance(15_000);
  const counts = [];
  for (let minute = 0; minute < 8; minute += 1) {
    counts.push(warnings.length);
    await stage.advance(60_000);
  }
  expect(counts).toEqual([1, 2, 2, 3, 3, 3, 3, 4]);
});

guarantee(
  'join() sends nothing until a check has passed, and warns once',
  {
    without: {
      'join-skips-the-first-check': 'sendsNothing',
      'waiting-join-floods-the-log': 'warnsOnce',
    },
  },
  async (library) => {
    const warnings = captureWarnings();
    const stage = new GroupStage(library);
    const a = stage.process('a');
    let isReady = false;
    const joining = new Call(stage.group(a).join({ check: () => isReady }));
    await stage.advance(40_000);
    const sendsNothing = a.sent.length === 0;
    isReady = true;
    await stage.advance(3_000);
    const joins = joining.result?.state === 'joined';
    return { sendsNothing, warnsOnce: warnings.length === 1, joins };
  },
);

guarantee(
  'join() refuses a check whose result is truthy, but not true',
  {
    without: {
      'check-that-cannot-pass-waits': 'areRefused',
      'truthy-check-passes': 'sendsNothing',
    },
  },
  async (library) => {
    const stage = new GroupStage(library);
    const a = stage.process('a');
    const calls = ['PONG', 1, [], new Response(null, { status: 500 })].map(
      (result) => new Call(stage.group(a).join({ check: async () => result as never })),
    );
    await stage.advance(100);
    const areRefused = calls.every(({ error }) => Object(error).code === 'invalid-argument');
    return { areRefused, sendsNothing: a.sent.length === 0 };
  },
);

guarantee(
  'the check and the table share one timeoutMs',
  { without: 'check-doubles-the-timeout' },
  async (library) => {
    captureWarnings();
    const stage = new GroupStage(library);
    const a = stage.process('a');
    a.network.isolate();
    const check = () => sleep(a.clock, 8_000).then(() => true);
    const joining = new Call(stage.group(a).join({ check, timeoutMs: 15_000 }));
    await stage.advance(15_100);
    return Object(joining.error).code === 'store-unavailable';
  },
);

test.each([
  ['service', true],
  ['service', false],
  ['service', null],
  ['service', '/health'],
  ['lambda', () => true],
] as const)('in %s mode, the check %s is refused before any request', async (mode, check) => {
  const stage = new GroupStage();
  const a = stage.process('a', { mode });
  const joining = stage.enters(a, { check: check as never });
  await expect(joining).rejects.toMatchObject({ code: 'invalid-argument', argument: 'check' });
  expect(a.sent).toEqual([]);
});

test.each([
  ['service', undefined],
  ['lambda', undefined],
  ['service', async () => true],
] as const)('in %s mode, the check %s joins with a timeout of 0', async (mode, check) => {
  const stage = new GroupStage();
  await stage.enters(stage.process('a', { mode }), { check, timeoutMs: 0 });
  expect(stage.members()).toEqual(['a']);
});

test.each(['acquire-timeout', 'closed', 'canceled'])(
  'a first check that hangs is aborted with %s, and its late pass adds no member',
  async (code) => {
    const stage = new GroupStage();
    const a = stage.process('a');
    const openTimers = watchTimers(a.clock);
    const caller = new AbortController();
    const signals: AbortSignal[] = [];
    const check = (signal: AbortSignal): Promise<boolean> => {
      signals.push(signal);
      return sleep(stage.clock, 7_000).then(() => true);
    };
    const options = { check, timeoutMs: 5_000, signal: caller.signal };
    const joining = new Call(stage.group(a).join(options));
    await stage.advance(1_000);
    if (code === 'closed') await stage.run(a.holdfast.close());
    if (code === 'canceled') caller.abort({ code });
    await stage.advance(code === 'acquire-timeout' ? 4_001 : 1);
    expect(joining.error).toMatchObject({ code });
    expect(openTimers()).toEqual([]);
    await stage.advance(30_000);
    expect(signals.map(({ aborted }) => aborted)).toEqual([true]);
    expect(a.sent).toEqual([]);
  },
);

const refused = new AggregateError([new Error('ECONNREFUSED')], '');
const unreadable = Object.defineProperty(new Error('disk full'), 'cause', {
  get() {
    throw new Error('no access');
  },
});

test.each<[string, unknown, string]>([
  ['an error without a message', refused, 'ECONNREFUSED'],
  ['a failed fetch', new Error('fetch failed', { cause: refused }), 'fetch failed: ECONNREFUSED'],
  ['a plain object', { message: 'disk full' }, 'disk full'],
  ['a code', { code: 'ENOSPC' }, 'ENOSPC'],
  ['a long string', 'x'.repeat(10_000), `${'x'.repeat(500)}…`],
  ['control characters', new Error('a\n\u001b[2J'), 'a\\u{a}\\u{1b}[2J'],
  ['a getter that throws', unreadable, 'disk full'],
])('the warning and the timeout of a check name the cause: %s', async (_, thrown, cause) => {
  const warnings = captureWarnings();
  const stage = new GroupStage();
  const check = () => Promise.reject(thrown);
  const joining = stage.enters(stage.process('a'), { check, timeoutMs: 10_000 });
  await expect(joining).rejects.toThrow(`has not passed its check after 10000 ms: ${cause}`);
  expect(warnings).toEqual([
    `member 'a' of group 'it' fails its check: ${cause}. join() waits for a pass`,
  ]);
});

test('a membership says while it is unhealthy, also in an outage', async () => {
  const { stage, a, server, membership } = await startServer(undefined, 60_000);
  const flags = () => [membership.isDraining, membership.isUnhealthy];
  expect(flags()).toEqual([false, false]);
  a.isCutOff = () => true;
  server.check = () => false;
  await stage.advance(3 * PERIOD_MS);
  expect(flags()).toEqual([true, true]);
  server.check = () => true;
  await stage.advance(3 * PERIOD_MS);
  expect(flags()).toEqual([false, false]);
});

test.each(['leave', 'close'])('a worker takes no more jobs after %s()', async (how) => {
  const { stage, a, membership } = await startServer();
  await stage.run<unknown>(how === 'leave' ? membership.leave() : a.holdfast.close());
  expect([membership.isDraining, membership.isUnhealthy]).toEqual([true, false]);
});

guarantee(
  'a membership is draining from the call of drain(), also behind a change that is stuck',
  { without: { 'drain-told-after-the-write': 'isToldAtOnce' } },
  async (library) => {
    const { stage, a, membership } = await startServer(library);
    a.isCutOff = () => true;
    membership.update({ weight: 2 }).catch(() => undefined);
    const draining = membership.drain(5_000);
    await stage.advance(100);
    const isToldAtOnce = membership.isDraining;
    a.isCutOff = () => false;
    await stage.run(draining);
    return { isToldAtOnce, staysSo: membership.isDraining, isHealthy: !membership.isUnhealthy };
  },
);
