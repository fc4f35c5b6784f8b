import { type Config, config } from '../../lib/config/index.ts';
import { DynamoEngine } from '../../lib/core/table/dynamo/engine.ts';
import { Holdfast } from '../../lib/index.ts';
import { MemoryEngine } from '../../lib/testing/emulator/engine.ts';
import { SeededRandom } from '../../lib/testing/seeded-random.ts';
import { VirtualClock } from '../../lib/testing/virtual-clock.ts';
import { LocalHints } from '../../test/support/features/local-hints.ts';
import { TABLE, TABLES, WIRE_ENGINES, type WireEngine, withEngine } from '../common/engines.ts';
import { atMost, exactly, type Section, timed } from '../common/report.ts';
import { middleHalf, quantile } from '../common/statistics.ts';
import { Fleet } from './fleet.ts';

const [ENGINE] = WIRE_ENGINES as readonly [WireEngine];
const KILOBYTE = { text: 'x'.repeat(700) };

/** Costs by DynamoDB's rules, in virtual time. */
export const costs: Section = {
  name: 'costs',
  async run() {
    const clock = new VirtualClock();
    let [requests, units] = [0, 0];
    const onRequest = ({ capacityUnits = 0 }) => {
      requests += 1;
      units += capacityUnits;
    };
    const engine = new MemoryEngine({ tables: TABLES, clock, onRequest });
    const random = new SeededRandom(1);
    const count = async (work: Promise<unknown>) => {
      await clock.run(work);
      [requests, units] = [0, 0];
    };
    const holdfast = new Holdfast({ engine, table: TABLE, clock, random });
    const document = config(holdfast, 'it', { pollMs: 1_000 });
    await count(document.publish(KILOBYTE));
    await clock.run(document.publish(KILOBYTE));
    const publish = { requests, units };
    await count(document.ready());
    for (let reader = 0; reader < 100; reader += 1) {
      void config(holdfast, 'it', { pollMs: 1_000 }).watch().next();
      void document.get();
    }
    await count(clock.advance(5_000));
    await clock.advance(100_000);
    const perPoll = units / requests;
    return {
      title: 'What it costs',
      method: 'Counted by the published rules; 100 watchers and readers of one process.',
      figures: [
        {
          name: 'publish, below 1 KB',
          value: publish.requests,
          unit: 'requests',
          target: exactly(publish.requests, 2),
        },
        {
          name: 'publish, below 1 KB',
          value: publish.units,
          unit: 'write units',
          target: exactly(publish.units, 2),
        },
        {
          name: 'poll without changes',
          value: perPoll,
          unit: 'read units',
          target: exactly(perPoll, 0.5),
        },
        {
          name: 'polls in 100 s at 1 s, for all 100',
          value: requests,
          unit: 'requests',
          target: atMost(requests, 150),
        },
      ],
    };
  },
};

/** Time until a change reaches real processes that poll. */
export const spread: Section = {
  name: 'spread',
  async run(scale) {
    const [processes, changes] = scale === 'quick' ? [4, 2] : [50, 20];
    const pollMs = 1_000;
    return withEngine(ENGINE, async ({ client }) => {
      const engine = new DynamoEngine({ client });
      await using holdfast = new Holdfast({ engine, table: TABLE, requestTimeoutMs: 20_000 });
      const document = config<object>(holdfast, 'spread');
      let { version } = await document.publish(KILOBYTE);
      await using fleet = new Fleet(processes, { client, name: 'spread', pollMs });
      await fleet.have(version);
      const delays: number[] = [];
      for (let change = 0; change < changes; change += 1) {
        // Out of step with the polls.
        await new Promise((resolve) => setTimeout(resolve, 137 * (change % 7)));
        ({ version } = await document.publish(KILOBYTE));
        const publishedMs = Date.now();
        const times = await fleet.have(version);
        delays.push(...times.map((atMs) => atMs - publishedMs));
      }
      const last = Math.max(...delays);
      return {
        title: `From the acknowledgement to ${processes} processes, polling each ${pollMs} ms`,
        method: `${changes} changes, on ${ENGINE.name}, all on this machine.`,
        figures: [
          {
            name: 'median',
            value: quantile(delays, 0.5),
            unit: 'ms',
            spread: middleHalf(delays, 0),
          },
          { name: '99 of 100', value: quantile(delays, 0.99), unit: 'ms' },
          {
            name: 'last of all',
            value: last,
            unit: 'ms',
            target: timed(atMost(last, pollMs + 100)),
          },
        ],
      };
    });
  },
};

/** Time until a change reaches instances by a hint. */
export const hints: Section = {
  name: 'hints',
  async run(scale) {
    const [instances, changes] = scale === 'quick' ? [10, 3] : [10, 60];
    return withEngine(ENGINE, async ({ client }) => {
      const transport = new LocalHints();
      const engine = new DynamoEngine({ client });
      const open = () =>
        new Holdfast({ engine, table: TABLE, hints: transport, requestTimeoutMs: 20_000 });
      await using writer = open();
      const document = config<object>(writer, 'hints');
      await document.publish(KILOBYTE);
      const readers = Array.from({ length: instances }, () => open());
      const followed = readers.map((reader) => config<object>(reader, 'hints'));
      await Promise.all(followed.map((each) => each.ready()));
      await new Promise((resolve) => setTimeout(resolve, 200));
      const delays: number[] = [];
      for (let change = 0; change < changes; change += 1) {
        const { version } = await document.publish(KILOBYTE);
        const publishedMs = performance.now();
        await Promise.all(followed.map((each) => hasVersion(each, version)));
        delays.push(performance.now() - publishedMs);
      }
      await Promise.all(readers.map((reader) => reader.close()));
      const most = quantile(delays, 0.95);
      return {
        title: `From the acknowledgement to ${instances} instances by a hint`,
        method: `${changes} changes until the last has each, on ${ENGINE.name}, in one process.`,
        figures: [
          {
            name: 'median',
            value: quantile(delays, 0.5),
            unit: 'ms',
            spread: middleHalf(delays, 1),
          },
          { name: '95 of 100', value: most, unit: 'ms', target: timed(atMost(most, 100)) },
        ],
      };
    });
  },
};

/** Checks that no version is lost when many instances publish at once. */
export const publishers: Section = {
  name: 'publishers',
  async run(scale) {
    const count = scale === 'quick' ? 20 : 100;
    return withEngine(ENGINE, async ({ client }) => {
      let requests = 0;
      const onRequest = () => {
        requests += 1;
      };
      const engine = new DynamoEngine({ client, onRequest });
      const open = () => new Holdfast({ engine, table: TABLE, requestTimeoutMs: 20_000 });
      const instances = Array.from({ length: count }, open);
      const startedMs = performance.now();
      const published = await Promise.all(
        instances.map((each, index) => config<number>(each, 'crowd').publish(index)),
      );
      const elapsedMs = performance.now() - startedMs;
      const needed = requests;
      const [first] = instances as [Holdfast];
      const history = await config<number>(first, 'crowd').history({ limit: 2 * count });
      const versions = new Set(published.map(({ version }) => version));
      const values = new Set(history.map(({ value }) => value));
      await Promise.all(instances.map((each) => each.close()));
      const newest = history[0]?.version ?? 0;
      return {
        title: `${count} instances publish at the same moment`,
        method: `Without an expected version, on ${ENGINE.name}, in one process.`,
        figures: [
          {
            name: 'acknowledged versions that differ',
            value: versions.size,
            unit: 'versions',
            target: exactly(versions.size, count),
          },
          {
            name: 'newest version',
            value: newest,
            unit: '',
            target: exactly(newest, count),
          },
          {
            name: 'documents in the history',
            value: values.size,
            unit: 'documents',
            target: exactly(values.size, count),
          },
          { name: 'until the last was acknowledged', value: elapsedMs, unit: 'ms' },
          { name: 'requests for each', value: needed / count, unit: 'requests' },
        ],
      };
    });
  },
};

/** Watchers and publishers of a document with a long history. */
export const versions: Section = {
  name: 'versions',
  async run(scale) {
    const count = scale === 'quick' ? 50 : 5_000;
    return withEngine(ENGINE, async ({ client }) => {
      const engine = new DynamoEngine({ client });
      await using holdfast = new Holdfast({ engine, table: TABLE, requestTimeoutMs: 20_000 });
      const document = config<object>(holdfast, 'long', { versions: 100_000 });
      const first = await document.publish(KILOBYTE);
      const watch = document.watch({ mode: 'every' });
      const { value: beginning } = await watch.next();
      await watch.return();
      const publishMs: number[] = [];
      for (let version = first.version; version <= count; version += 1) {
        const startedMs = performance.now();
        await document.publish(KILOBYTE);
        publishMs.push(performance.now() - startedMs);
      }
      const startedMs = performance.now();
      let told = 0;
      for await (const _ of document.watch({ mode: 'every', cursor: beginning?.cursor })) {
        told += 1;
        if (told === count) break;
      }
      const watchMs = performance.now() - startedMs;
      const polledMs = performance.now();
      const history = await document.history({ limit: count });
      const historyMs = performance.now() - polledMs;
      const tenth = Math.ceil(count / 10);
      const entries = history.length;
      return {
        title: `A document with ${count + 1} versions of 700 bytes`,
        method: `On ${ENGINE.name}, all on this machine.`,
        figures: [
          {
            name: 'publish, first tenth',
            value: quantile(publishMs.slice(0, tenth), 0.5),
            unit: 'ms',
          },
          {
            name: 'publish, last tenth',
            value: quantile(publishMs.slice(-tenth), 0.5),
            unit: 'ms',
          },
          { name: 'a watcher catches up with all', value: watchMs, unit: 'ms' },
          { name: 'the history of all', value: historyMs, unit: 'ms' },
          { name: 'versions told', value: entries, unit: '', target: exactly(entries, count) },
        ],
      };
    });
  },
};

async function hasVersion(document: Config<object>, version: number): Promise<void> {
  if (document.version >= version) return;
  await new Promise<void>((resolve) => {
    const stop = document.listen(() => {
      if (document.version < version) return;
      stop();
      resolve();
    });
  });
}
