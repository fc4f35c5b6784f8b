/** A function is a crowd of new processes: the sum of many environments that each serve one call. */
import { afterEach, expect, test, vi } from 'vitest';
import type { BalancerOptions } from '../../../../lib/group/index.ts';
import type { Holdfast } from '../../../../lib/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { type Library, loadLibrary } from '../../../mutation/load.ts';

const ENVIRONMENTS = 120;
const ROUND_ROBIN = { strategy: 'round-robin' } as const;

afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

/** Deploys a function that picks one server for each invocation. */
function deploy(
  { VirtualTable, group }: Library,
  options: BalancerOptions,
  { snapshot = false, picksInInit = false } = {},
) {
  const table = new VirtualTable();
  const { clock } = table;
  const upload = table.function(
    'upload',
    async ({ holdfast, sleep }) => {
      const images = group(holdfast, 'images');
      const servers = images.balancer(options);
      if (picksInInit) await images.view().then(() => servers.pick());
      return holdfast.handler(async (avoided: string) => {
        const { members } = await images.view();
        const { member } = servers.pick({ except: members.filter(({ zone }) => zone === avoided) });
        return sleep(200).then(() => member.id);
      });
    },
    { snapshot },
  );
  const join = (weights: Record<string, number>, zone = 'east') =>
    Object.entries(weights).map(([id, weight]) =>
      group(table.process(id).holdfast, 'images').join({ id, weight, zone }),
    );
  return {
    join: (...call: Parameters<typeof join>) => clock.run(Promise.all(join(...call))),
    invoke: () => clock.run(upload.invoke('')),
    async burst(avoided = '') {
      await clock.advance(2_000);
      const calls = Array.from({ length: ENVIRONMENTS }, () => upload.invoke(avoided));
      return clock.run(Promise.all(calls));
    },
  };
}

/** True if each server's share of the picks is within 15 points of its share of the weights. */
function follows(picks: readonly string[], weights: Record<string, number>): boolean {
  const total = Object.values(weights).reduce((sum, weight) => sum + weight);
  return Object.entries(weights).every(([id, weight]) => {
    const share = picks.filter((each) => each === id).length / picks.length;
    return Math.abs(share - weight / total) < 0.15;
  });
}

const WEIGHTS = { a: 1, b: 6, c: 3 };

test('new environments follow the weights with the default strategy', async () => {
  const fleet = deploy(await loadLibrary(), {});
  await fleet.join(WEIGHTS);
  expect(follows(await fleet.burst(), WEIGHTS)).toBe(true);
});

for (const [title, setup, without] of [
  ['new environments', {}, 'round-robin-starts-alike'],
  ['copies of a snapshot', { snapshot: true, picksInInit: true }, 'copies-keep-their-place'],
] as const) {
  guarantee(`round-robin follows the weights in ${title}`, { without }, async (library) => {
    const fleet = deploy(library, ROUND_ROBIN, setup);
    await fleet.join(WEIGHTS);
    return follows(await fleet.burst(), WEIGHTS);
  });
}

test('round-robin spreads the retries of a fleet, and its picks after a scale-out', async () => {
  const fleet = deploy(await loadLibrary(), { ...ROUND_ROBIN, zone: 'east' });
  await fleet.join({ a: 1, b: 1 });
  await fleet.join({ x: 1, y: 2 }, 'west');
  expect(follows(await fleet.burst(), { a: 1, b: 1 })).toBe(true);
  expect(follows(await fleet.burst('east'), { x: 1, y: 2 })).toBe(true);
  await fleet.join({ c: 1, d: 5 });
  expect(follows(await fleet.burst(), { a: 1, b: 1, c: 1, d: 5 })).toBe(true);
});

test.each([false, true])('a warm environment takes turns, snapshot: %s', async (snapshot) => {
  const fleet = deploy(await loadLibrary(), ROUND_ROBIN, { snapshot });
  await fleet.join({ a: 1, b: 1, c: 1 });
  let picks = '';
  for (let count = 0; count < 9; count += 1) picks += await fleet.invoke();
  expect('abc'.repeat(4)).toContain(picks);
});

// A virtual function injects numbers of its own into each copy, so these copies are made by hand.
guarantee(
  'copies of a snapshot choose different servers and slots, although they share Math.random',
  { without: { 'copies-share-their-numbers': 'chooseDifferentServers' } },
  async ({ Holdfast, VirtualTable, group, ids }) => {
    const table = new VirtualTable();
    const { clock } = table;
    for (const id of 'abcd') await clock.run(group(table.process(id).holdfast, 'it').join({ id }));
    vi.stubEnv('AWS_LAMBDA_INITIALIZATION_TYPE', 'snap-start');
    vi.spyOn(Math, 'random').mockReturnValue(0.5);
    const serve = async (holdfast: Holdfast) => {
      const [servers, numbers] = [group(holdfast, 'it'), ids(holdfast, 'it')];
      await Promise.all([servers.view(), numbers.ready()]);
      return [servers.balancer().pick().member.id, numbers.decode(numbers.next()).slot] as const;
    };
    const chosen = [];
    for (let copy = 0; copy < 24; copy += 1) {
      const holdfast = new Holdfast({ mode: 'lambda', engine: table.connect().network, clock });
      const handler = holdfast.handler(() => serve(holdfast));
      chosen.push(await clock.run(handler({}, { getRemainingTimeInMillis: () => 3_000 })));
    }
    // Copies that compete for one slot end up in its neighbors.
    const slots = chosen.map(([, slot]) => slot);
    return {
      chooseDifferentServers: new Set(chosen.map(([id]) => id)).size > 1,
      chooseDistantSlots: Math.max(...slots) - Math.min(...slots) > 99,
    };
  },
);
