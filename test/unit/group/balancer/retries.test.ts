import { getEventListeners } from 'node:events';
import { expect, test, vi } from 'vitest';
import { aborted } from '../../../../lib/core/util/abort.ts';
import type { Balancer } from '../../../../lib/group/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { hang, inSequence, openRetryStage, refuse, succeed } from './retry-stage.ts';

/** The ids of the members that get work now, such as `abc`. */
function inUse(servers: Balancer): string {
  const ids = Array.from({ length: 40 }, () => {
    using pick = servers.pick();
    return pick.member.id;
  });
  return [...new Set(ids)].sort().join('');
}

guarantee(
  'a retry tries other zones before it repeats a member',
  { without: 'retry-repeats-its-member' },
  async (library) => {
    const { call } = await openRetryStage({ library, zone: 'near' });
    return (await call(refuse, { maxAttempts: 4 })).tried.startsWith('abc');
  },
);

guarantee(
  "no call fails while all six members of the client's zone refuse",
  { without: 'retries-stay-in-a-broken-zone' },
  async (library) => {
    const { call } = await openRetryStage({ library, ids: 'abcdefgh', zone: 'far' });
    const results = [];
    while (results.length < 60) {
      results.push((await call((member) => member.zone === 'near' || refuse(member))).result);
    }
    return results.every(Boolean);
  },
);

test.each([
  ['abcdef', 2, /^cd$/],
  ['abcdef', 4, /^cde[ab]$/],
  ['cdef', 3, /^cde$/],
])('of %s, %i attempts in the zone of c go to %s', async (ids, maxAttempts, expected) => {
  const { call } = await openRetryStage({ ids, zone: 'far' });
  expect((await call(refuse, { maxAttempts })).tried).toMatch(expected);
});

test.each([
  [undefined, 'aaa'],
  [1, 'a'],
  [5, 'aaaaa'],
])('with maxAttempts %s, an only member gets the attempts %s', async (maxAttempts, tried) => {
  const { call } = await openRetryStage({ ids: 'a' });
  expect(await call(refuse, { maxAttempts })).toMatchObject({ tried, tookMs: 0 });
});

test.each([new Error('last'), 'text', null, undefined])(
  "the last attempt's %s is thrown as it is",
  async (last) => {
    const { servers } = await openRetryStage();
    const work = inSequence(refuse, refuse, () => Promise.reject(last));
    await expect(servers.withRetries(work)).rejects.toBe(last);
  },
);

test('a returned response is never retried, and has no time limit by default', async () => {
  const { call, wait } = await openRetryStage();
  const slow = () => wait(90_000).then(() => ({ status: 500 }));
  const outcome = await call(slow, { attemptTimeoutMs: undefined });
  expect(outcome).toMatchObject({ tried: 'a', result: { status: 500 } });
});

guarantee(
  'no-member means that no attempt was made',
  { without: 'no-member-hides-an-attempt' },
  async (library) => {
    const { call, images, memberships } = await openRetryStage({ library, ids: 'a' });
    const { error } = await call(
      async (member) => {
        await memberships[0]?.leave();
        await images.view();
        refuse(member);
      },
      { attemptTimeoutMs: 10_000 },
    );
    expect(await call(succeed)).toMatchObject({ tried: '', error: { code: 'no-member' } });
    return `${error}` === 'Error: a refuses';
  },
);

test('an attempt that ignores its signal ends at its limit, and its late error is dropped', async () => {
  const { stage, call, wait } = await openRetryStage();
  const { error, signals, tookMs } = await call((member) => wait(500).then(() => refuse(member)));
  await stage.advance(1_000);
  expect(tookMs).toBe(300);
  expect(error).toBeInstanceOf(DOMException);
  expect(error).toBe(signals[2]?.reason);
  expect(signals.map(({ reason }) => `${reason}`)).toEqual(
    [...'abc'].map(
      (id) =>
        `TimeoutError: group 'it': member '${id}:80' took longer than 100 ms (attemptTimeoutMs)`,
    ),
  );
});

guarantee(
  'what an attempt returns at its abort is ignored',
  { without: 'abandoned-attempt-counts' },
  async (library) => {
    const { call } = await openRetryStage({ library });
    const { result } = await call(
      inSequence((_, signal) => aborted(signal).then(() => 'half'), succeed),
    );
    return result === 'done';
  },
);

test("the caller's signal ends the attempt and the call, and then starts no work", async () => {
  const { call, abortAfter } = await openRetryStage();
  const signal = abortAfter(150, 'left');
  const outcome = await call(hang, { signal });
  expect(outcome).toMatchObject({ error: 'left', tried: 'ab', tookMs: 150 });
  expect(outcome.signals[1]?.reason).toBe('left');
  expect(await call(succeed, { signal })).toMatchObject({ error: 'left', tried: '' });
});

guarantee(
  'successful calls leave nothing behind',
  {
    without: {
      'attempt-keeps-its-timer': 'neverAborts',
      'attempt-keeps-its-listener': 'leavesNoListener',
    },
  },
  async (library) => {
    const { stage, servers } = await openRetryStage({ library });
    const { signal } = new AbortController();
    const { pendingTimers } = stage.clock;
    const calls = Array.from({ length: 20 }, () =>
      servers.withRetries((_, own) => own, { signal, attemptTimeoutMs: 100 }),
    );
    const sharesListener = getEventListeners(signal, 'abort').length === 1;
    const signals = await Promise.all(calls);
    const leavesNoTimer = stage.clock.pendingTimers === pendingTimers;
    await stage.advance(1_000);
    return {
      sharesListener,
      leavesNoTimer,
      leavesNoListener: getEventListeners(signal, 'abort').length === 0,
      neverAborts: signals.every((own) => !own.aborted),
    };
  },
);

guarantee(
  'the signal of an attempt aborts attemptTimeoutMs after its throw, even if the call succeeds',
  {
    without: {
      'thrown-attempt-never-aborts': 'aborts',
      'thrown-attempt-aborts-at-its-limit': 'staysOpen',
      'success-aborts-thrown-attempts': 'staysOpen',
      'thrown-attempt-keeps-process-alive': 'letsProcessExit',
    },
  },
  async (library) => {
    const { stage, client, call, wait } = await openRetryStage({ library });
    using startTimer = vi.spyOn(client.clock, 'startTimer');
    const { signals } = await call(
      inSequence((member) => wait(90).then(() => refuse(member)), succeed),
    );
    const [thrown, returned] = signals;
    await stage.advance(99);
    const staysOpen = thrown?.aborted === false;
    await stage.advance(1);
    const timers = startTimer.mock.calls.filter(([delayMs]) => delayMs === 100);
    return {
      staysOpen,
      aborts: thrown?.reason?.name === 'TimeoutError',
      sparesSuccess: returned?.aborted === false,
      // Each attempt has one such timer while it runs.
      letsProcessExit: timers.filter(([, , options]) => options?.keepsProcessAlive).length === 2,
    };
  },
);

test.each([
  [100, true],
  [undefined, false],
])(
  'with attemptTimeoutMs %s, the signals of a failed call abort later: %s',
  async (attemptTimeoutMs, aborts) => {
    const { stage, call } = await openRetryStage();
    const { signals } = await call(refuse, { attemptTimeoutMs });
    expect(signals.map(({ aborted }) => aborted)).toEqual([false, false, false]);
    await stage.advance(60_000);
    expect(signals.map(({ aborted }) => aborted)).toEqual([aborts, aborts, aborts]);
  },
);

guarantee(
  'only a failed first attempt counts toward ejection',
  { without: 'failed-retries-eject' },
  async (library) => {
    const { call, servers } = await openRetryStage({
      library,
      ids: 'abcdefg',
      outliers: { failures: 1 },
    });
    await call(refuse);
    return inUse(servers) === 'bcdefg';
  },
);

guarantee(
  'a member keeps its share after a canceled request',
  { without: ['leaving-visitor-ejects', 'excused-attempt-stays-in-flight'] },
  async (library) => {
    const { call, servers, abortAfter } = await openRetryStage({
      library,
      strategy: 'two-choices',
      outliers: { failures: 1 },
    });
    await call(hang, { signal: abortAfter(50, new Error('the visitor has left')) });
    return inUse(servers) === 'abc';
  },
);

test("the caller's own timeout counts toward ejection", async () => {
  const { call, servers, abortAfter } = await openRetryStage({ outliers: { failures: 1 } });
  await call(hang, { signal: abortAfter(50, new DOMException('too late', 'TimeoutError')) });
  expect(inUse(servers)).toBe('bc');
});

guarantee(
  'in Lambda, the attempts leave the handler time to respond',
  { without: 'retries-ignore-the-deadline' },
  async (library) => {
    const { stage } = await openRetryStage({ library });
    const lambda = stage.process('function', { mode: 'lambda' });
    const images = stage.group(lambda);
    await stage.run(images.view());
    const handler = lambda.holdfast.handler(() =>
      images.balancer().withRetries(hang, { attemptTimeoutMs: 2_000 }).catch(String),
    );
    const response = await stage.run(handler({}, { getRemainingTimeInMillis: () => 3_000 }));
    return response.endsWith("took longer than 500 ms (the invocation's deadline is near)");
  },
);

test.each([
  [3_000, 2_500],
  [400, 200],
])(
  'with %i ms left in Lambda, a call without options makes one attempt of at most %i ms',
  async (leftMs, mostMs) => {
    const { stage } = await openRetryStage();
    const lambda = stage.process('function', { mode: 'lambda' });
    const images = stage.group(lambda);
    await stage.run(images.view());
    const handler = lambda.holdfast.handler(() =>
      images.balancer().withRetries(inSequence(hang, succeed)),
    );
    const invocation = handler({}, { getRemainingTimeInMillis: () => leftMs });
    await expect(stage.run(invocation, mostMs + 1)).rejects.toMatchObject({ name: 'TimeoutError' });
  },
);

test('close() neither ends, awaits, nor forbids a call with retries', async () => {
  const { stage, client, servers, call } = await openRetryStage();
  const early = servers.withRetries(inSequence(hang, succeed), { attemptTimeoutMs: 2_000 });
  await stage.run(client.holdfast.close(), 1_000);
  expect(await stage.run(early)).toBe('done');
  expect(await call(inSequence(refuse, succeed))).toMatchObject({ result: 'done' });
});

guarantee(
  'after a throw, a lock stays for a retry, but not for an abandoned attempt',
  { without: 'retries-outlive-their-lock' },
  async (library) => {
    const { stage, client, servers } = await openRetryStage({ library });
    let hasRetried = false;
    const work = inSequence(hang, () => (hasRetried = true));
    const request = () => servers.withRetries(work, { attemptTimeoutMs: 1_000 });
    const run = () => Promise.all([request(), Promise.reject(new Error('another branch'))]);
    await stage.run(client.holdfast.lock('album').using(run).catch(String));
    return stage.run(
      stage
        .process('next')
        .holdfast.lock('album')
        .using(() => hasRetried),
      4_000,
    );
  },
);

test('withRetries reads its options when it is called', async () => {
  const { servers } = await openRetryStage();
  const options = { maxAttempts: 2 };
  const calling = servers.withRetries(inSequence(refuse, succeed), options);
  options.maxAttempts = 1;
  expect(await calling).toBe('done');
});

test('withRetries refuses wrong options before any work', async () => {
  const { call } = await openRetryStage();
  for (const wrong of [
    ...[0, 2.5, 101, '3', null].map((maxAttempts) => ({ maxAttempts })),
    ...[0, Number.NaN, Infinity, '100'].map((attemptTimeoutMs) => ({ attemptTimeoutMs })),
    { signal: new AbortController() },
    { timeoutMs: 100 },
  ]) {
    const message = expect.stringContaining(`${Object.keys(wrong)}`);
    const refusal = { tried: '', error: { code: 'invalid-argument', message } };
    expect(await call(succeed, wrong as never)).toMatchObject(refusal);
  }
});
