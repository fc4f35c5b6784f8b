import { ids } from '../../../lib/naming/index.ts';
import { procedure } from './procedure.ts';

const RESERVE_MS = 10_000;
const OLD = { name: 'parcels', slotBits: 1 };
const NEW = { name: 'parcels-2', slotBits: 8 };

procedure(
  'the answer to `slots-full` repeats no id',
  {
    sections: ['docs/errors.md', 'docs/reference/naming.md#Replace an id generator'],
    faults: {},
    slowMs: 2_000,
    controls: [
      {
        edits: [{ find: 'first stop all processes of this one', replace: 'start it' }],
        violation: 'an id repeats',
      },
      {
        edits: [{ find: 'Stop every process that makes ids.', replace: '' }],
        violation: 'an id repeats',
      },
      { edits: [{ find: 'Wait for `reserveMs`.', replace: '' }], violation: 'an id repeats' },
    ],
  },
  async ({ world, text, person, traffic }) => {
    const start = async ({ name, slotBits }: typeof OLD) => {
      const { holdfast } = world.table.process(name);
      const parcels = ids(holdfast, name, { as: 'number', slotBits, reserveMs: RESERVE_MS });
      await parcels.ready().catch(async (error: unknown) => {
        await holdfast.close();
        throw error;
      });
      return { holdfast, parcels, name };
    };
    let fleet = [await start(OLD), await start(OLD)];
    const advice = text.read(await start(OLD).then(String, String));
    const stopsFirst =
      advice.includes('first stop all') &&
      text.line('`slots-full` |').includes('#replace-an-id-generator') &&
      text.says('Stop every process');
    const waits = advice.includes('wait for `reserveMs`') && text.says('Wait for `reserveMs`');

    const made = new Set<number>();
    const make = ({ parcels }: (typeof fleet)[number], count: number) => {
      for (let index = 0; index < count; index += 1) {
        const id = parcels.next();
        world.check(!made.has(id), 'an id repeats');
        made.add(id);
      }
    };
    const serve = () => {
      for (const member of fleet) make(member, member.name === OLD.name ? 2_048 : 300);
    };
    const stop = traffic(1_000, serve);
    const stopAll = async ({ name }: typeof OLD) => {
      const leaving = fleet.filter((member) => member.name === name);
      // A last burst of the new layout uses timestamps that lie seconds ahead.
      if (name === NEW.name) for (const member of leaving) make(member, 16 * 4_000);
      fleet = fleet.filter((member) => member.name !== name);
      await Promise.all(leaving.map(({ holdfast }) => holdfast.close()));
    };
    const replace = (from: typeof OLD, to: typeof OLD) => async () => {
      if (fleet.some(({ name }) => name === to.name)) return;
      if (stopsFirst) await stopAll(from);
      if (waits) await world.sleep(RESERVE_MS);
      fleet.push(await start(to), await start(to));
      serve();
      await person.hesitate();
      await stopAll(from);
    };
    await person.follow([{ run: replace(OLD, NEW), undo: replace(NEW, OLD) }]);
    await stop();
  },
);
