import { expect, test } from 'vitest';
import { type RateLimit, rateLimit } from '../../lib/api/rate-limit.ts';
import { sleep } from '../../lib/core/util/clock.ts';
import type { Holdfast } from '../../lib/index.ts';
import { VirtualTable } from '../../lib/testing/index.ts';
import { findRecipe } from './load.ts';
import { promise, QUIET } from './promise.ts';

const DAY_MS = 86_400_000;
/** The most refill that a caller gets early, by the reference for rate limits. */
const EARLY_MS = 14_000;

promise<(event: object) => Promise<{ statusCode: number }>>(
  'a handler answers 429 beyond the limit',
  {
    names: ['handler', 'perAddress'],
    controls: [{ find: '!result.allowed', replace: 'false', violation: 'limit exceeded' }],
  },
  async (world, recipe) => {
    // Leaves three requests, so that a short run reaches the limit.
    const requests = rateLimit(world.observer(), 'requests', { limit: 100, perMs: 60_000 });
    await requests.tryTake('client', { units: 97 });
    let checked = 0;
    const invoke = world.functions<object, void>(({ holdfast }) => {
      let warnings = 0;
      const console = { warn: () => (warnings += 1) };
      const handler = recipe({ holdfast, console });
      return async (...invocation) => {
        const before = warnings;
        const { statusCode } = await Reflect.apply(handler, undefined, invocation);
        if (statusCode === 200 && warnings === before) checked += 1;
        world.check(checked <= 3 + Math.ceil((world.nowMs + 2_000) / 600), 'limit exceeded');
      };
    });
    const event = { requestContext: { http: { sourceIp: 'client' } } };
    await world.callers(25, 1_000, () => world.deliver(() => invoke(event)));
  },
);

type Plan = 'free' | 'pro';

promise<(plan: Plan) => RateLimit>(
  'a tenant has one bucket, however often its plan changes',
  {
    names: ['limitOf'],
    controls: [{ find: "'api'", replace: "'api/' + plan", violation: 'second bucket' }],
  },
  async (world, recipe) => {
    // Each call takes a tenth of its plan.
    const units = { free: 10, pro: 1_000 };
    const call = world.services<Plan, boolean>(({ holdfast }) => {
      const limitOf = recipe({ holdfast });
      return async (plan) =>
        (await limitOf(plan).tryTake('tenant', { units: units[plan] })).allowed;
    });
    const results = await world.callers(14, 20_000, (index) =>
      world.deliver(() => call(index % 2 === 0 ? 'free' : 'pro')),
    );
    world.check(results.flat().filter(Boolean).length <= 10, 'second bucket');
  },
);

promise<(userId: string, password: string) => Promise<string>>(
  'after a successful login, at most five wrong passwords are checked',
  {
    names: ['logIn'],
    controls: [
      {
        find: '(await guesses.tryTake(userId)).allowed',
        replace:
          '((await guesses.peek(userId)).remaining > 0 && guesses.tryTake(userId).catch(String))',
        violation: 'too many guesses',
      },
    ],
  },
  async (world, recipe) => {
    const checked = { right: 0, wrong: 0 };
    const logIn = world.services<'right' | 'wrong', string>(({ holdfast, sleep }) => {
      const isCorrect = async (_: string, password: 'right' | 'wrong') => {
        checked[password] += 1;
        const allowed = 5 * (1 + checked.right) + (world.nowMs + EARLY_MS) / 900_000;
        world.check(checked.wrong <= allowed, 'too many guesses');
        await sleep(300);
        return password === 'right';
      };
      const logIn = recipe({ holdfast, isCorrect });
      return (password) => logIn('ada', password);
    });
    const guess = (spanMs: number) =>
      world.callers(10, spanMs, () => world.deliver(() => logIn('wrong')));
    await Promise.all([guess(0), guess(40_000), logIn('right').catch(String)]);
  },
);

test.each([
  { burst: 5, lockedOut: 1, who: 'the sixth' },
  { burst: 6, lockedOut: 0, who: 'none' },
])('burst: $burst locks out $who of six simultaneous correct logins', async (row) => {
  type LogIn = (userId: string, password: string) => Promise<string>;
  const recipe = findRecipe<LogIn>(['logIn'], {
    find: 'burst: 5',
    replace: `burst: ${row.burst}`,
  });
  const table = new VirtualTable({ seed: 1 });
  const isCorrect = () => sleep(table.clock, 300).then(() => true);
  const servers = Array.from({ length: 6 }, (_, index) =>
    recipe({ holdfast: table.process(`server-${index}`).holdfast, isCorrect }),
  );
  const logInAt = (some: LogIn[]) =>
    table.clock.run(Promise.all(some.map((logIn) => logIn('ada', 'secret'))));
  const answers = await logInAt(servers);
  const refusing = servers.filter((_, index) => answers[index] === 'locked out');
  expect(refusing).toHaveLength(row.lockedOut);
  await table.clock.advance(5_000);
  expect(await logInAt(refusing)).toEqual(refusing.map(() => 'welcome'));
});

promise<(userId: string) => Promise<unknown>>(
  'with refunds, a user never spends more than the limit allows',
  {
    names: ['askWithinLimit'],
    controls: [{ find: '8_000 - answer.usedTokens', replace: '8_000', violation: 'overspent' }],
  },
  async (world, recipe) => {
    let spent = 0;
    const ask = world.services<string, unknown>(({ holdfast, sleep }) => {
      const askModel = async (maxTokens: number) => {
        const usedTokens = world.random.integer(maxTokens / 2, maxTokens);
        spent += usedTokens;
        world.check(spent <= 100_000 * (1 + (world.nowMs + EARLY_MS) / DAY_MS), 'overspent');
        await sleep(1_000);
        return { usedTokens };
      };
      return recipe({ holdfast, askModel, console: QUIET });
    });
    await world.callers(20, 30_000, () => world.deliver(() => ask('ada')));
  },
);

promise<(url: string) => Promise<Response>>(
  'all processes share the limit of a service, and wait after its 429',
  {
    names: ['callCrm'],
    controls: [
      { find: "await partners.take('crm');", replace: '', violation: 'limit exceeded' },
      { find: "pause('crm'", replace: "pause('other'", violation: 'call during the pause' },
    ],
  },
  async (world, recipe) => {
    let calls = 0;
    /** The call that got the 429. If its delivery fails, its pause may not have been stored. */
    let refused: { url: string; atMs: number; hasPaused?: boolean } | undefined;
    const lateCallsMs: number[] = [];
    const call = world.services<string, Response>(({ holdfast, sleep }) => {
      const fetch = async (url: string) => {
        calls += 1;
        world.check(calls <= 10 + (world.nowMs + 2_000) / 100, 'limit exceeded');
        if (url === refused?.url) refused.hasPaused = true;
        if (url.startsWith('late')) lateCallsMs.push(world.nowMs);
        const isRefused = calls === 15;
        if (isRefused) refused = { url, atMs: world.nowMs };
        await sleep(100);
        return new Response('', {
          status: isRefused ? 429 : 200,
          headers: { 'retry-after': '90' },
        });
      };
      return recipe({ holdfast, fetch });
    });
    let deliveries = 0;
    const send = (prefix: string) => world.deliver(() => call(`${prefix}/${deliveries++}`));
    const early = world.callers(30, 0, () => send('early'));
    while (refused === undefined) await world.sleep(1_000);
    // By now the pause is stored, or its call has failed.
    await world.sleep(45_000);
    await Promise.all([early, world.callers(3, 0, () => send('late'))]);
    const resumedMs = Math.min(...lateCallsMs) - refused.atMs;
    world.check(!refused.hasPaused || resumedMs >= 90_000 - EARLY_MS, 'call during the pause');
  },
);

promise<(holdfast: Holdfast, send: () => Promise<void>) => Promise<void>>(
  'many processes send at most one reminder in a cooldown',
  {
    names: ['remind'],
    controls: [{ find: 'limit: 1,', replace: 'limit: 1, burst: 2,', violation: 'reminded twice' }],
  },
  async (world, recipe) => {
    const sentMs: number[] = [];
    const send = async () => void sentMs.push(world.nowMs);
    const remind = world.services<void, void>(
      ({ holdfast }) =>
        () =>
          recipe()(holdfast, send),
    );
    await world.callers(8, 10_000, () => world.deliver(remind));
    world.check(sentMs.length <= 1, 'reminded twice');
  },
);
