/** Programs that read a number which an operator counts up. */
import type { OnChangesOptions } from '../../../../functions/on-changes.ts';
import type { Config } from '../../../../lib/config/index.ts';
import type { WaitOptions } from '../../../../lib/core/util/option-checks.ts';
import type { Holdfast } from '../../../../lib/index.ts';
import type { LoadLimits } from '../load.ts';
import { type Deployment, type Program, program } from '../program.ts';
import type { World } from '../world.ts';

type Read = (options: WaitOptions) => Promise<number>;

/** Counts an answer as stale if a higher number was written before its call began. */
async function countingUp(
  { tally }: World,
  write: (number: number) => Promise<unknown>,
  open: (holdfast: Holdfast) => Read,
): Promise<Deployment> {
  let written = 0;
  const change = async () => {
    await write(written + 1);
    written += 1;
  };
  await change();
  return {
    change,
    start({ holdfast }) {
      const read = open(holdfast);
      return async (_, options) => {
        const expected = written;
        const number = await read(options);
        if (number < expected) tally.stale += 1;
        return number;
      };
    },
  };
}

function configured(
  read: (document: Config<number>, options: WaitOptions, world: World) => Promise<number>,
  limits: LoadLimits = {},
): Program {
  return program({
    ...limits,
    draw: (dice) => ({ changes: dice.logInteger(1, 20), hasFallback: dice.chance(0.5) }),
    deploy(world, { hasFallback }) {
      const { lib } = world;
      const published = lib.config<number>(world.startOperator().holdfast, 'flags');
      const open = (holdfast: Holdfast): Read => {
        const document = lib.config<number>(holdfast, 'flags', hasFallback ? { fallback: 0 } : {});
        return (options) => read(document, options, world);
      };
      return countingUp(world, (number) => published.publish(number), open);
    },
  });
}

/** Reads a document inside `onChanges`, for an event that is about something else. */
async function readAsSubscriber(document: Config<number>, options: WaitOptions, world: World) {
  const { lib, namespace } = world;
  const generation = world.count('events');
  const member = { member: 'a', incarnation: 'a', generation, version: generation };
  const detail = { v: 1, namespace, name: 'servers', ...member };
  let value = 0;
  const render = async () => {
    ({ value } = await document.get(options));
  };
  const subscriber = lib.onChanges({ 'group.member-joined': render });
  await subscriber({ source: 'holdfast', 'detail-type': 'group.member-joined', detail });
  return value;
}

const DOCUMENTS = ['flags', 'limits', 'routes'];

/** A subscriber that combines several documents, and gets the events of each in turn. */
function combining(subscription?: OnChangesOptions): Program {
  return program({
    draw: (dice) => ({ changes: dice.logInteger(1, 20), isParallel: dice.chance(0.5) }),
    async deploy(world, { isParallel }) {
      const { lib, namespace } = world;
      const operator = world.startOperator().holdfast;
      let latest = {};
      const change = async () => {
        const revision = world.count('changes');
        const name = DOCUMENTS[revision % DOCUMENTS.length] as string;
        const { version } = await lib.config(operator, name).publish(revision);
        latest = { v: 1, namespace, name, change: 'published', version, revision: version };
      };
      for (const _ of DOCUMENTS) await change();
      return {
        change,
        start({ holdfast }) {
          const documents = DOCUMENTS.map((name) => lib.config(holdfast, name));
          return async (_, options) => {
            const seen: unknown[] = [];
            const read = async (each: Config<unknown>) => void seen.push(await each.get(options));
            const render = async () => {
              if (isParallel) await Promise.all(documents.map(read));
              else for (const each of documents) await read(each);
            };
            const event = { source: 'holdfast', 'detail-type': 'config.changed', detail: latest };
            await lib.onChanges({ 'config.changed': render }, subscription)(event);
            return seen;
          };
        },
      };
    },
  });
}

export const READERS = {
  get: configured(async (document, options) => (await document.get(options)).value),
  valueFor: configured(
    async (document, options) => (await document.valueFor('ada', options)).value,
  ),
  current: configured((document, options) => document.ready(options).then(() => document.current), {
    needsService: true,
    spanMaxMs: 240_000,
  }),
  subscriber: configured(readAsSubscriber),
  subscriberOfSeveral: combining(),
  refreshOthers: program({
    ...combining({ refreshOthers: false }),
    // The option matters only while the other documents are still cached.
    spanMaxMs: 60_000,
  }),
  view: program({
    spanMaxMs: 1_800_000,
    draw: (dice) => ({ changes: dice.integer(1, 2) }),
    deploy(world) {
      const joined = world.lib.group(world.startOperator().holdfast, 'servers');
      const open = (holdfast: Holdfast): Read => {
        const servers = world.lib.group(holdfast, 'servers');
        return async (options) => (await servers.view(options)).members.length;
      };
      return countingUp(world, (number) => joined.join({ id: `server-${number}` }), open);
    },
  }),
  list: program({
    draw: (dice) => ({ changes: dice.logInteger(1, 10) }),
    deploy(world) {
      const { lib } = world;
      const operator = world.startOperator().holdfast;
      const write = async (number: number) => {
        await lib.names(operator, 'users').claim(`user-${number}`, { owner: 'ada' });
        await lib.config(operator, 'flags').publish(number);
      };
      return countingUp(world, write, (holdfast) => async (options) => {
        world.trace.note('lists', await lib.names(holdfast, 'users').list(options));
        world.trace.note(
          'lists',
          await lib.slots(holdfast, 'servers', { size: 4 }).holders(options),
        );
        world.trace.note('lists', await lib.endings(holdfast, 'report', options));
        return (await lib.config(holdfast, 'flags').history(options)).length;
      });
    },
  }),
  leader: program({
    spanMaxMs: 1_800_000,
    draw: (dice) => ({ changes: dice.logInteger(1, 10) }),
    async deploy(world) {
      const leadership = await world.startOperator().holdfast.election('primary').campaign('0');
      const open = (holdfast: Holdfast): Read => {
        const election = holdfast.election('primary');
        return async (options) => Number((await election.leader(options))?.value ?? 0);
      };
      return countingUp(world, (number) => leadership.proclaim(`${number}`), open);
    },
  }),
};
