import { expect, test } from 'vitest';
import { group } from '../../../../lib/group/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { hang, inSequence, openRetryStage, refuse, succeed, type Work } from './retry-stage.ts';

/** Attempts of nine calls in a row that all fail. */
const AFTER_SLOW_FAILURES = '3,3,2,1,1,1,1,1,1';
const AFTER_QUICK_FAILURES = '3,3,3,3,3,3,3,3,1';

guarantee(
  'retries that fail stop, and each kind has its own budget',
  { without: { 'slow-retries-are-free': 'stopsSlow', 'quick-retries-are-free': 'stopsQuick' } },
  async (library) => {
    const { attemptsOf } = await openRetryStage({ library });
    return {
      stopsSlow: `${await attemptsOf(9, hang)}` === AFTER_SLOW_FAILURES,
      stopsQuick: `${await attemptsOf(9, refuse)}` === AFTER_QUICK_FAILURES,
    };
  },
);

test.each([
  [399, AFTER_QUICK_FAILURES],
  [400, AFTER_SLOW_FAILURES],
])('calls whose attempts throw any error after %i ms get the attempts %s', async (ms, expected) => {
  const { attemptsOf, wait } = await openRetryStage();
  const work: Work = (member) => wait(ms).then(() => refuse(member));
  expect(`${await attemptsOf(9, work, { attemptTimeoutMs: 2_000 })}`).toBe(expected);
});

guarantee(
  'failed retries are free if their call succeeds',
  { without: 'helpful-retries-are-charged' },
  async (library) => {
    const { call } = await openRetryStage({ library });
    const results: unknown[] = [];
    for (const fail of [hang, refuse]) {
      for (let count = 0; count < 20; count += 1)
        results.push((await call(inSequence(fail, fail, succeed))).result);
    }
    return results.every((result) => result === 'done');
  },
);

test('a canceled retry adds to the debt', async () => {
  const { call, attemptsOf, abortAfter } = await openRetryStage();
  for (let count = 0; count < 5; count += 1) await call(hang, { signal: abortAfter(150, 'left') });
  expect(await attemptsOf(1, hang)).toEqual([1]);
});

test.each([
  { kind: 'slow', fail: hang, tooFew: 149 },
  { kind: 'quick', fail: refuse, tooFew: 5 },
])('the largest $kind debt takes just over $tooFew successes to pay', async ({ fail, tooFew }) => {
  const { stage, servers, attemptsOf } = await openRetryStage();
  const burst = (length: number, work: Work) =>
    stage.run(
      Promise.allSettled(
        Array.from({ length }, () => servers.withRetries(work, { attemptTimeoutMs: 100 })),
      ),
    );
  await burst(50, fail);
  await burst(tooFew, succeed);
  expect(await attemptsOf(1, fail)).toEqual([1]);
  await burst(2, succeed);
  expect(await attemptsOf(1, fail, { maxAttempts: 2 })).toEqual([2]);
});

test.each([
  { when: 'ten seconds after quick failures', fail: refuse, pauseMs: 4_000, expected: [1, 1, 3] },
  { when: 'after 30 calm seconds', fail: hang, pauseMs: 30_000, expected: [3] },
  { when: 'after two minutes of refusals', fail: hang, pauseMs: 25_000, expected: [1, 1, 1, 1, 3] },
])('a debt is forgotten $when', async ({ fail, pauseMs, expected }) => {
  const { stage, attemptsOf } = await openRetryStage();
  await attemptsOf(9, fail);
  for (const attempts of expected) {
    await stage.advance(pauseMs);
    expect(await attemptsOf(1, fail)).toEqual([attempts]);
  }
});

guarantee(
  "a new balancer has its group's debt",
  { without: 'each-call-has-its-own-budget' },
  async (library) => {
    const { stage, client, call, attemptsOf } = await openRetryStage({ library });
    await attemptsOf(3, hang);
    return (await call(hang, {}, stage.group(client).balancer())).tried.length === 1;
  },
);

test("one group's debt doesn't stop the retries in another", async () => {
  const { stage, client, call, attemptsOf } = await openRetryStage();
  const other = group(client.holdfast, 'other');
  await stage.run(other.join({ id: 'x' }).then(() => other.follow()));
  await attemptsOf(3, hang);
  expect(await call(hang, {}, other.balancer())).toMatchObject({ tried: 'xxx' });
});

guarantee(
  'in debt, a retry goes only to a member with a new success and no recent failure',
  {
    without: {
      'debt-stops-retries-on-healthy-members': 'admitsHealthy',
      'one-success-proves-health': 'refusesAfterFailure',
    },
  },
  async (library) => {
    const { stage, images, call, wait } = await openRetryStage({ library, ids: 'ab' });
    const burst = Array.from({ length: 20 }, () =>
      images.balancer().withRetries(hang, { attemptTimeoutMs: 100 }),
    );
    await stage.run(Promise.allSettled(burst));
    /** Both members do the work `before`. Then `a` hangs, and `b` may answer another call. */
    async function isRetried(scene: { before: Work; answersMeanwhile: boolean }): Promise<boolean> {
      const servers = images.balancer({ strategy: 'round-robin' });
      for (const _ of 'ab') await call(scene.before, { maxAttempts: 1 }, servers);
      if (scene.answersMeanwhile) void wait(50).then(() => servers.withRetries(succeed));
      return (await call(inSequence(hang, succeed), {}, servers)).tried === 'ab';
    }
    return {
      admitsHealthy: await isRetried({ before: succeed, answersMeanwhile: true }),
      refusesOldSuccess: !(await isRetried({ before: succeed, answersMeanwhile: false })),
      refusesAfterFailure: !(await isRetried({ before: refuse, answersMeanwhile: true })),
    };
  },
);

guarantee(
  'a refused retry takes no turn from its member',
  { without: 'refused-retry-uses-a-turn' },
  async (library) => {
    const { images, call, attemptsOf } = await openRetryStage({ library, ids: 'ab' });
    await attemptsOf(3, hang);
    const servers = images.balancer({ strategy: 'round-robin' });
    expect(await call(hang, {}, servers)).toMatchObject({ tried: 'a' });
    return servers.pick().member.id === 'b';
  },
);
