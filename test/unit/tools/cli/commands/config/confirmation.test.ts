/** Random fleets of servers and functions: what their members serve after a wait exits with 0. */
import { expect, test } from 'vitest';
import { z } from 'zod';
import type { ConfigOptions } from '../../../../../../lib/config/index.ts';
import { SeededRandom } from '../../../../../../lib/testing/index.ts';
import { guarantee } from '../../../../../mutation/control.ts';
import { type Library, loadLibrary } from '../../../../../mutation/load.ts';
import * as asItIs from '../../../../../mutation/surface.ts';
import { propertySeed } from '../../../../../support/runner/seed.ts';
import { captureWarnings } from '../../../../../support/stage/warnings.ts';
import { Fleet, type Limits, reporting } from './fleet.ts';
import { deploy, type Read } from './functions.ts';

const WANTED = 99;
const OLD_SCHEMA = { schema: z.object({ uploads: z.number().max(50) }) };
const CACHE_MAX_MS = 70_000;

/** A fleet, and the truth about it, which reports don't have. */
class Scene {
  readonly fleet: Fleet;
  readonly random: SeededRandom;
  readonly library: Library;
  /** Asks each living member for its value. */
  readonly members: (() => Limits | Promise<Limits>)[] = [];
  /** The number of servers that the orchestrator counts. */
  running = 0;

  constructor(fleet: Fleet, seed: number, library: Library) {
    this.fleet = fleet;
    this.random = new SeededRandom(`${seed}`);
    this.library = library;
  }

  async start(options: ConfigOptions<Limits> = {}) {
    const { fleet, library, random } = this;
    const process = fleet.process(`server-${random.id()}`, { library });
    const pollMs = Math.round(random.between(2_000, 12_000));
    const limits = library.config(process.holdfast, 'limits', reporting({ pollMs, ...options }));
    await fleet.run(limits.ready());
    await fleet.advance(100);
    return { process, serve: () => limits.current };
  }

  async addServer(options: ConfigOptions<Limits> = {}, { isCounted = true } = {}) {
    const { process, serve } = await this.start(options);
    this.members.push(serve);
    if (isCounted) this.running += 1;
    return process;
  }

  async addFunction(read: Read, setup: Parameters<typeof deploy>[3] = {}) {
    const { fleet, library, random } = this;
    const invoke = await deploy(fleet, `function-${random.id()}`, read, { library, ...setup });
    this.members.push(invoke);
    return invoke;
  }

  cacheMs(): number {
    return Math.round(this.random.between(25_000, CACHE_MAX_MS));
  }
}

const get: Read = (limits) => limits.get();
const preload: Read = (limits) => limits.ready();
const BUSY = { calledEveryMs: 2_000 };

const MEMBERS = {
  server: (it) => it.addServer(),
  'closed server': async (it) => it.fleet.run((await it.start()).process.holdfast.close()),
  'crashed server': async (it) => (await it.start()).process.clock.stop(),
  'quiet function': (it) => it.addFunction(get, { pollMs: it.cacheMs() }),
  'busy function': (it) => it.addFunction(get, BUSY),
  'preloading function': (it) => it.addFunction(get, { atStartup: preload }),
  async 'function whose cache grows'(it) {
    let maxAgeMs = 5_000;
    const invoke = await it.addFunction((limits) => limits.get({ maxAgeMs }));
    maxAgeMs = it.cacheMs();
    await invoke();
  },
  'rejecting server': (it) => it.addServer(OLD_SCHEMA),
  'old server of a deploy': (it) => it.addServer(OLD_SCHEMA, { isCounted: false }),
  async 'server that is cut off'(it) {
    (await it.addServer()).isCutOff = () => true;
  },
  'function that never reads again': (it) =>
    it.addFunction(async () => {}, { ...BUSY, atStartup: preload }),
  'rejecting function': (it) => it.addFunction(get, { ...OLD_SCHEMA, ...BUSY, pollMs: 30_000 }),
  'slow old server': (it) => it.addServer({ ...OLD_SCHEMA, pollMs: 120_000 }, { isCounted: false }),
  'quiet rejecting function': (it) => it.addFunction(get, OLD_SCHEMA),
} satisfies Record<string, (scene: Scene) => Promise<unknown>>;

type Member = keyof typeof MEMBERS;
type Way = 'all' | 'count';

const HEALTHY: readonly Member[] = [
  'server',
  'closed server',
  'quiet function',
  'preloading function',
  'function whose cache grows',
];
/** The members that each way to wait must confirm, and those that it must stop. */
const WAYS: Record<Way, { healthy: readonly Member[]; broken: readonly Member[] }> = {
  all: {
    healthy: [...HEALTHY, 'busy function'],
    broken: [
      'rejecting server',
      'server that is cut off',
      'function that never reads again',
      'slow old server',
    ],
  },
  count: {
    healthy: [...HEALTHY, 'crashed server'],
    broken: [
      'rejecting server',
      'server that is cut off',
      'old server of a deploy',
      'rejecting function',
    ],
  },
};

/** Publishes a change to one server and these members, and compares the verdict with the truth. */
async function play(seed: number, way: Way, members: readonly Member[], library: Library = asItIs) {
  const scene = new Scene(await Fleet.with(), seed, library);
  const { fleet } = scene;
  await scene.addServer();
  for (const member of members) await MEMBERS[member](scene);
  await fleet.advance(scene.random.between(0, 3_000));
  const count = `--at-least ${scene.running} --timeout ${CACHE_MAX_MS + 10_000}ms`;
  const line = `update limits uploads=${WANTED} ${way === 'all' ? '--wait' : count}`;
  if ((await fleet.type(line)).exitCode !== 0) return 'stopped';
  const served = [];
  for (const serve of scene.members) served.push((await serve()).uploads);
  return served.every((uploads) => uploads === WANTED) ? 'confirmed' : 'falsely confirmed';
}

/** Plays healthy fleets, or such fleets with one broken member. Returns the kinds of result. */
async function playFleets(condition: 'healthy' | 'broken', firstSeed: number, library?: Library) {
  const results = new Set<string>();
  for (const way of ['all', 'count'] as const) {
    const { healthy, [condition]: subjects } = WAYS[way];
    for (const [index, subject] of subjects.entries()) {
      const seed = firstSeed + index;
      const random = new SeededRandom(`${way} ${condition} ${seed}`);
      const others = healthy.filter(() => random.chance(0.3));
      results.add(await play(seed, way, [...others, subject], library));
    }
  }
  return results;
}

guarantee(
  'a wait confirms healthy fleets, and only once they serve the change',
  {
    without: {
      'longer-cache-time-is-not-reported': 'isTruthful',
      'cache-time-of-a-preload-is-not-reported': 'confirms',
    },
  },
  async (library) => {
    // A negative control keeps its seed.
    const firstSeed = library === (await loadLibrary()) ? propertySeed(0) : 0;
    const results = await playFleets('healthy', firstSeed, library);
    return { isTruthful: !results.has('falsely confirmed'), confirms: !results.has('stopped') };
  },
);

test('a wait stops broken fleets', async () => {
  captureWarnings();
  expect(await playFleets('broken', propertySeed(0))).toEqual(new Set(['stopped']));
});

test.each<[Way, Member[], string]>([
  ['all', ['crashed server'], 'stopped'],
  ['count', ['slow old server'], 'falsely confirmed'],
  ['count', ['busy function', 'server that is cut off'], 'falsely confirmed'],
  ['all', ['quiet rejecting function'], 'falsely confirmed'],
])("the manual's limit of a wait for %s beside %j is real", async (way, members, result) => {
  captureWarnings();
  expect(await play(0, way, members)).toBe(result);
});
