/** Clients that repeat a request on other members. Attempts send no request, so each is noted. */
import { sleep } from '../../../../lib/core/util/clock.ts';
import type { GroupMember } from '../../../../lib/group/index.ts';
import type { Dice } from '../dice.ts';
import { program } from '../program.ts';
import type { Process, World } from '../world.ts';

const LIMITS = { spanMaxMs: 10_000 } as const;

/** The preferred zone has a third member, so that a last attempt could stay in it. */
const ZONES = { a1: 'a', a2: 'a', a3: 'a', b1: 'b', b2: 'b' };
const SERVERS = Object.keys(ZONES);
const STRATEGIES = ['round-robin', undefined] as const;

/** What a server does with a request. */
type Reaction = 'answers' | 'refuses' | 'fails' | 'hangs';
const FAILURES: readonly Reaction[] = ['refuses', 'fails', 'hangs'];

/** Calls that begin `gapMs` apart, and the pause after the last one has ended. */
interface Wave {
  readonly broken: readonly string[];
  readonly length: number;
  readonly gapMs: number;
  readonly pauseMs: number;
}

/** Chance rarely takes a debt to its maximum, or keeps it up until it is forgotten. */
const OVERLOAD: readonly Wave[] = [
  { broken: SERVERS, length: 16, gapMs: 0, pauseMs: 0 },
  { broken: [], length: 4, gapMs: 0, pauseMs: 0 },
  { broken: SERVERS, length: 1, gapMs: 0, pauseMs: 0 },
  { broken: [], length: 3, gapMs: 0, pauseMs: 0 },
  ...Array<Wave>(11).fill({ broken: SERVERS.slice(0, -1), length: 3, gapMs: 0, pauseMs: 12_000 }),
];

async function joinServers(world: World): Promise<void> {
  const servers = world.lib.group(world.startOperator().holdfast, 'servers');
  // Rare heartbeats keep the scenarios cheap.
  for (const [id, zone] of Object.entries(ZONES)) {
    await servers.join({ id, zone, leaseMs: 900_000, heartbeatMs: 300_000 });
  }
}

/** Returns no server, one, those of the preferred zone, or all. */
function drawBroken(dice: Dice): readonly string[] {
  return SERVERS.slice(0, dice.pick([0, 1, 3, 5, 5]));
}

function drawWave(dice: Dice): Wave {
  return {
    broken: drawBroken(dice),
    length: dice.logInteger(3, 24),
    gapMs: dice.logUniform(1, 200),
    pauseMs: dice.logUniform(2_000, 60_000),
  };
}

/** Returns the signal of a visitor who leaves soon. */
function leavingSignal({ luck }: World, { clock }: Process): AbortSignal {
  const visitor = new AbortController();
  clock.startTimer(luck.logUniform(10, 500), () =>
    visitor.abort(new Error('the visitor has left')),
  );
  return visitor.signal;
}

/** Returns the work of one call, which notes the member and the abort of each attempt. */
function requestOf(
  { trace, luck }: World,
  { clock }: Process,
  name: string,
  reactionOf: (server: string) => Reaction,
) {
  return async ({ id }: GroupMember, signal: AbortSignal): Promise<string> => {
    const reaction = reactionOf(id);
    trace.note(`${name} tries ${id}`, reaction);
    signal.addEventListener('abort', () => trace.note(`${name} abandons ${id}`, signal.reason));
    if (reaction === 'hangs') return new Promise(() => {});
    // The times of `fails` lie on both sides of the line between quick and slow failures.
    await sleep(clock, reaction === 'fails' ? luck.between(200, 600) : luck.between(1, 20));
    if (reaction === 'answers') return id;
    throw new Error(`${id} ${reaction}`);
  };
}

export const RETRIES = {
  /** Some servers are broken, or a whole zone is. Each caller sends several requests in turn. */
  withRetries: program({
    ...LIMITS,
    callsMax: 3,
    draw: (dice) => ({
      strategy: dice.pick(STRATEGIES),
      zone: dice.chance(0.6) ? 'a' : undefined,
    }),
    async deploy(world, { strategy, zone }, { lambdaMs }) {
      const { lib, trace, luck } = world;
      await joinServers(world);
      return {
        start(process) {
          const servers = lib.group(process.holdfast, 'servers');
          const balancer = servers.balancer({ strategy, zone, outliers: { failures: 2 } });
          return async ({ id }, wait) => {
            const send = async (name: string): Promise<void> => {
              const broken = drawBroken(luck);
              const maxAttempts = luck.pick([undefined, undefined, 1, 2, 7]);
              const attemptTimeoutMs = luck.pick([undefined, luck.logInteger(100, 2_000)]);
              const signal = luck.chance(0.3) ? leavingSignal(world, process) : wait.signal;
              const isLimited = (attemptTimeoutMs ?? lambdaMs ?? signal) !== undefined;
              const failures = FAILURES.filter((failure) => isLimited || failure !== 'hangs');
              const work = requestOf(world, process, name, (server) =>
                broken.includes(server) ? luck.pick(failures) : 'answers',
              );
              const options = { maxAttempts, attemptTimeoutMs, signal };
              const end = await balancer.withRetries(work, options).catch((error) => error);
              trace.note(`${name} ends`, end);
            };
            // A new process knows no member yet.
            await send(`${id}/early`);
            await servers.view(wait);
            for (let count = 0; count < 8; count += 1) await send(`${id}/${count}`);
          };
        },
      };
    },
  }),
  /** Waves of requests meet servers that fail and recover, so the retry budgets fill and empty. */
  retryStorm: program({
    ...LIMITS,
    needsService: true,
    callsMax: 1,
    // The table plays no part once the members are known.
    aim: (_, { load }) => ({
      load: { ...load, timeoutMs: undefined, signalMs: undefined },
      history: [],
    }),
    draw: (dice) => ({
      strategy: dice.pick(STRATEGIES),
      failure: dice.pick(FAILURES),
      // No debt stops a retry on a server that never fails.
      spared: dice.pick([undefined, 'b2']),
    }),
    async deploy(world, { strategy, failure, spared }) {
      const { lib, trace, luck } = world;
      const waves = [...OVERLOAD, ...Array.from({ length: 8 }, () => drawWave(luck))];
      await joinServers(world);
      return {
        start: (process) => async () => {
          const servers = lib.group(process.holdfast, 'servers');
          await servers.view();
          const balancer = servers.balancer({ strategy });
          for (const [wave, { broken, length, gapMs, pauseMs }] of waves.entries()) {
            const send = async (index: number): Promise<void> => {
              const name = `${wave}/${index}`;
              await sleep(process.clock, index * gapMs);
              const work = requestOf(world, process, name, (server) =>
                broken.includes(server) && server !== spared ? failure : 'answers',
              );
              const calling = balancer.withRetries(work, { attemptTimeoutMs: 700 });
              trace.note(`${name} ends`, await calling.catch((error) => error));
            };
            await Promise.all(Array.from({ length }, (_, index) => send(index)));
            await sleep(process.clock, pauseMs);
          }
        },
      };
    },
  }),
};
