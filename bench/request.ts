/**
 * Compares the library's own DynamoDB client with that of the AWS SDK:
 *
 *   npm run bench -- request           all sections
 *   npm run bench -- request cycle     one of them: cycle, distant, crowd, start, previous or warm
 *   npm run bench -- request --quick   takes seconds, to check that everything works
 */
import { DynamoDBClient, type DynamoDBClientConfig } from '@aws-sdk/client-dynamodb';
import { DynamoDBDocumentClient, UpdateCommand } from '@aws-sdk/lib-dynamodb';
import { Holdfast } from '../lib/api/holdfast.ts';
import { TABLE, WIRE_ENGINES, withEngine } from './common/engines.ts';
import { PreciseTimer } from './common/precise-timer.ts';
import { atMost, type Figure, type Section, timed } from './common/report.ts';
import { runBenchmark } from './common/run-benchmark.ts';
import { median, middleHalf, sum } from './common/statistics.ts';
import { previous, start, warm } from './request/cold-start.ts';

/** Takes and releases the lock `name`. */
type Cycle = (name: string) => Promise<void>;

const cycle: Section = {
  name: 'cycle',
  run: (scale) =>
    section({
      title: 'One lock after another',
      rounds: scale === 'quick' ? 3 : 40,
      run: (take) => oneByOne(take, 10),
      targets: { latency: 1, processor: 0.8, bytes: 1_350 },
    }),
};

const distant: Section = {
  name: 'distant',
  run: (scale) =>
    section({
      title: 'One lock after another, at a round trip of 4.5 ms',
      rounds: scale === 'quick' ? 2 : 20,
      roundTripMs: 4.5,
      run: (take) => oneByOne(take, 5),
      // The round trips take nearly all the time, so a third one would make it 1.5.
      targets: { latency: 1 },
    }),
};

const crowd: Section = {
  name: 'crowd',
  run: (scale) =>
    section({
      title: '1,000 locks, 50 at once',
      rounds: scale === 'quick' ? 1 : 5,
      async run(take) {
        const workers = Array.from({ length: 50 }, (_, worker) => oneByOne(take, 20, `${worker}`));
        await Promise.all(workers);
      },
      targets: { processor: 0.65 },
    }),
};

async function oneByOne(take: Cycle, times: number, name = 'one'): Promise<void> {
  for (let time = 0; time < times; time += 1) await take(name);
}

interface Comparison {
  readonly title: string;
  readonly rounds: number;
  readonly roundTripMs?: number;
  readonly run: (take: Cycle) => Promise<void>;
  readonly targets: {
    readonly latency?: number;
    readonly processor?: number;
    readonly bytes?: number;
  };
}

/** Runs both in turns, so a slow moment of the machine affects both. */
async function section({ title, rounds, roundTripMs = 0, run, targets }: Comparison) {
  const figures: Figure[] = [];
  // Only the fastest engine. A slower one would hide the time of the client.
  for (const engine of WIRE_ENGINES.slice(0, 1)) {
    await withEngine(engine, async ({ client }) => {
      const rivals = meet(client, roundTripMs);
      const latency: number[] = [];
      const processor: number[] = [];
      for (let round = -Math.ceil(rounds / 5); round < rounds; round += 1) {
        const [ours, byHand] = [
          await measured(() => run(rivals.holdfast)),
          await measured(() => run(rivals.byHand)),
        ];
        // Negative rounds are for warming up.
        if (round < 0) continue;
        latency.push(ours.wallMs / byHand.wallMs);
        processor.push(ours.processorMs / byHand.processorMs);
      }
      const ratio = (name: string, values: readonly number[], limit?: number): Figure => ({
        name: `${engine.name}: ${name}`,
        value: median(values),
        unit: 'times',
        spread: middleHalf(values, 2),
        target: limit === undefined ? undefined : timed(atMost(median(values), limit)),
      });
      figures.push(
        ratio('time', latency, targets.latency),
        ratio('processor time', processor, targets.processor),
      );
      if (targets.bytes !== undefined) {
        const value = await rivals.bytesOfCycle();
        const target = atMost(value, targets.bytes);
        figures.push({ name: `${engine.name}: sent`, value, unit: 'bytes a lock', target });
      }
      rivals.close();
    });
  }
  const method =
    'acquire and release over the smallest lock by hand, two conditional updates through the ' +
    "SDK's document client, in turns, median of the ratios; bodies alone are counted as sent";
  return { title, method, figures };
}

function meet(config: DynamoDBClientConfig, roundTripMs: number) {
  const client = new DynamoDBClient(config);
  const { requestHandler } = client.config;
  const handle = requestHandler.handle.bind(requestHandler);
  const timer = new PreciseTimer();
  const sizes: number[] = [];
  requestHandler.handle = async (request, options) => {
    sizes.push(request.body.length);
    if (roundTripMs > 0) await timer.wait(roundTripMs);
    return handle(request, options);
  };
  const documents = DynamoDBDocumentClient.from(client);
  // Each request has the label, whose default depends on the machine.
  const holdfast = new Holdfast({ table: TABLE, client, label: 'web-1.example:4711' });
  const take: Cycle = async (name) => {
    await (await holdfast.lock(name).acquire()).release();
  };
  return {
    holdfast: take,
    byHand: (name: string) => lockByHand(documents, name),
    async bytesOfCycle() {
      sizes.length = 0;
      await take('counted');
      return sum(sizes);
    },
    close: () => client.destroy(),
  };
}

/** A minimal hand-written lock: two conditional updates. */
async function lockByHand(documents: DynamoDBDocumentClient, name: string): Promise<void> {
  const nowMs = Date.now();
  const row = { TableName: TABLE, Key: { pk: `hand#${name}`, sk: 'lock' } };
  const owner = 'abcdefghijklmnopqrst';
  await documents.send(
    new UpdateCommand({
      ...row,
      UpdateExpression: 'SET holder = :owner, expiresAt = :expiresAt',
      ConditionExpression: 'attribute_not_exists(holder) OR expiresAt < :now',
      ExpressionAttributeValues: { ':owner': owner, ':expiresAt': nowMs + 15_000, ':now': nowMs },
    }),
  );
  await documents.send(
    new UpdateCommand({
      ...row,
      UpdateExpression: 'REMOVE holder',
      ConditionExpression: 'holder = :owner',
      ExpressionAttributeValues: { ':owner': owner },
    }),
  );
}

async function measured(work: () => Promise<void>) {
  const [startMs, start] = [performance.now(), process.cpuUsage()];
  await work();
  const { user, system } = process.cpuUsage(start);
  return { wallMs: performance.now() - startMs, processorMs: (user + system) / 1_000 };
}

await runBenchmark('request', [cycle, distant, crowd, start, previous, warm]);
