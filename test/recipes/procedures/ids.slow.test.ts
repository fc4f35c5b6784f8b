import { expect } from 'vitest';
import { type Holdfast, HoldfastError, isHoldfastError } from '../../../lib/index.ts';
import { type IdOptions, type Ids, ids } from '../../../lib/naming/index.ts';
import { procedure } from './procedure.ts';
import { Servers } from './servers.ts';

const RESERVE_MS = 5_000;
/** With 8 bits for the slot, a process has this many ids for each timestamp. */
const IDS_PER_MS = 16;

interface Version extends IdOptions<'number'> {
  readonly name: string;
}

interface Member {
  readonly holdfast: Holdfast;
  readonly parcels: Ids<number>;
  readonly version: Version;
}

function generatorOf(holdfast: Holdfast, { name, ...layout }: Version): Ids<number> {
  return ids(holdfast, name, { as: 'number', reserveMs: RESERVE_MS, ...layout });
}

procedure(
  'replacing an id generator repeats no id',
  {
    // Plays docs/features/naming.md, "Replace an id generator".
    // Plays docs/reference/errors.md.
    faults: {},
    slowMs: 2_000,
    controls: [
      { variation: 'stops the old version last', violation: 'an id repeats' },
      { variation: 'ignores the import', violation: 'an id repeats' },
      { variation: 'waits for the last id, not the largest', violation: 'an id repeats' },
      { variation: 'skips the wait for reserveMs', violation: 'an id repeats' },
      { variation: 'changes epochMs', violation: 'an id repeats' },
      { variation: 'changes the sum of the bits', violation: 'an id repeats' },
    ],
  },
  async ({ world, person, traffic, varies }) => {
    const { clock } = world.table;
    const epochMs = Math.floor(clock.wallMs()) - 10_000;
    const newEpochMs = epochMs + (varies('changes epochMs') ? 10_000 : 0);
    const slot = varies('changes the sum of the bits') ? 7 : 8;
    const [before, after] = world.random.pick<IdOptions<'number'>[]>([
      [{ slotBits: 1 }, { slotBits: 8 }],
      [
        { slotBits: 1, epochMs },
        { slotBits: 8, epochMs: newEpochMs },
      ],
      [
        { bits: { time: 41, slot: 1, sequence: 11 }, epochMs },
        { bits: { time: 41, slot, sequence: 4 }, epochMs: newEpochMs },
      ],
    ]);
    const [old, fresh] = [
      { ...before, name: 'parcels' },
      { ...after, name: 'parcels-2' },
    ];
    const start = async (version: Version): Promise<Member> => {
      const { holdfast } = world.table.process(version.name);
      const parcels = generatorOf(holdfast, version);
      await parcels.ready().catch(async (error: unknown) => {
        await holdfast.close();
        throw error;
      });
      return { holdfast, parcels, version };
    };
    let fleet = [await start(old), await start(old)];
    await expect(start(old)).rejects.toMatchObject({ code: 'slots-full' });
    await expect(start({ ...fresh, name: old.name })).rejects.toThrow(HoldfastError);

    const made = new Set<number>();
    /** Returns the time in the last of the new ids. */
    const make = ({ parcels }: Member, count: number): number => {
      const batch = Array.from({ length: count }, parcels.next);
      const { size } = made;
      for (const id of batch) made.add(id);
      world.check(made.size === size + count, 'an id repeats');
      return parcels.decode(batch.at(-1) ?? 0).timeMs;
    };
    const serve = () => fleet.map((member) => make(member, member.version === old ? 2_048 : 300));
    const stop = traffic(1_000, serve);
    /** Ends with a burst or an import, whose ids lie ahead. Returns the times of an import. */
    const stopAll = async (version: Version): Promise<number[]> => {
      const leaving = fleet.filter((member) => member.version === version);
      fleet = fleet.filter((member) => member.version !== version);
      const [busy, quiet] = leaving;
      const isImport = world.random.chance(0.5);
      const times: number[] = [];
      if (version === fresh && busy && quiet) {
        for (let batch = 0; batch < (isImport ? 4 : 1); batch += 1) {
          await busy.parcels.ready();
          times.push(make(busy, IDS_PER_MS * 2_000));
        }
        times.push(make(quiet, 1));
      }
      await Promise.all(leaving.map(({ holdfast }) => holdfast.close()));
      return isImport ? times : [];
    };
    const replace = (from: Version, to: Version) => async () => {
      if (fleet.some(({ version }) => version === to)) return;
      const times = varies('stops the old version last') ? [] : await stopAll(from);
      const seen = varies('waits for the last id, not the largest') ? times.slice(-1) : times;
      const aheadMs = Math.max(clock.wallMs(), ...seen) - clock.wallMs();
      if (!varies('ignores the import')) await world.sleep(aheadMs);
      if (!varies('skips the wait for reserveMs')) await world.sleep(RESERVE_MS);
      fleet.push(await start(to), await start(to));
      serve();
      await person.hesitate();
      if (varies('stops the old version last')) await stopAll(from);
    };
    await world.sleep(5_000);
    await person.follow([{ run: replace(old, fresh), undo: replace(fresh, old) }]);
    await stop();
  },
);

procedure(
  'the advice of ids-exhausted gives a layout without timestamps new ids, and repeats none',
  {
    // Plays docs/reference/errors.md.
    faults: {},
    slowMs: 2_000,
    controls: [
      { variation: 'changes only the name', violation: 'no ids' },
      { variation: 'keeps the name', violation: 'no ids' },
      { variation: 'keeps the column', violation: 'an id repeats' },
    ],
  },
  async ({ world, person, traffic, varies }) => {
    const nowMs = Math.floor(world.table.clock.wallMs());
    // The timestamps have ended a second ago, or begin tomorrow.
    const hasEnded = world.random.chance(0.5);
    const epochMs = hasEnded ? nowMs - 2 ** 38 - 1_000 : nowMs + 86_400_000;
    const old = { name: 'parcels', bits: { time: 38, slot: 5, sequence: 7 }, epochMs };
    // Years of traffic can have used any id of the ended layout, which has 50 bits.
    const isInOldColumn = (id: number): boolean => hasEnded && id < 2 ** 50;
    await world.sleep(2_000);
    const servers = new Servers<Version>(world, old);
    const column = new Set<number>();
    const request = () =>
      servers.serve(async (holdfast, version) => {
        const parcels = generatorOf(holdfast, version);
        try {
          await parcels.ready();
          const id = parcels.next();
          const isTaken = column.has(id) || (varies('keeps the column') && isInOldColumn(id));
          world.check(!isTaken, 'an id repeats');
          column.add(id);
        } catch (error) {
          if (!isHoldfastError(error)) throw error;
          world.check(version === old, 'no ids');
        }
      });
    await request();
    const stop = traffic(2_000, request);
    const layout = varies('changes only the name') ? old : { slotBits: old.bits.slot };
    const name = varies('keeps the name') ? old.name : 'parcels-2';
    const run = () => servers.deploy({ ...layout, name });
    await person.follow([{ run, undo: () => servers.deploy(old) }]);
    await stop();
    world.check(column.size > 0, 'no ids');
  },
);
