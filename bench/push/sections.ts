import { execFileSync } from 'node:child_process';
import { resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';
import { STREAM_FILTERS } from '../../functions/fanout/filters.ts';
import type { handler as fanOutHandler } from '../../functions/fanout/handler.ts';
import type { StreamEvent } from '../../functions/fanout/stream-record.ts';
import { config } from '../../lib/config/index.ts';
import { Holdfast } from '../../lib/index.ts';
import { startLocalTable } from '../../lib/local/index.ts';
import type { EventPattern } from '../../lib/local/stream-bridge/event-pattern.ts';
import { StreamBridge } from '../../lib/local/stream-bridge/stream-bridge.ts';
import { startEventBridge } from '../../test/integration/functions/event-bridge-stub.ts';
import { loadHandlerAt } from '../../test/integration/functions/load-handler.ts';
import { IotStub } from '../../test/integration/functions/mqtt-broker.ts';
import { killProcess, startWorker } from '../../test/support/system/processes.ts';
import {
  atMost,
  exactly,
  type Findings,
  type Scale,
  type Section,
  timed,
} from '../common/report.ts';
import { quantile } from '../common/statistics.ts';
import type { Work } from './watcher.ts';

const TABLE = 'push';
const NAME = 'limits';
const HANDLERS = '.build/functions';
/** Lambda polls each shard four times per second. */
const LAMBDA_POLL_MS = 250;

export const atLambdasPace: Section = {
  name: 'lambda',
  run: (scale) => measure(scale, LAMBDA_POLL_MS),
};

export const atOnce: Section = { name: 'at-once', run: (scale) => measure(scale, 5) };

async function measure(scale: Scale, streamPollMs: number): Promise<Findings> {
  const changes = scale === 'quick' ? 10 : 100;
  const delays = await delaysOf(changes, streamPollMs);
  const p50 = quantile(delays, 0.5);
  return {
    title: `A change seen by hint, the stream polled every ${streamPollMs} ms`,
    method: `${changes} changes, each after the one before was seen; one watcher, polling hourly.`,
    figures: [
      {
        name: 'changes seen',
        value: delays.length,
        unit: '',
        target: exactly(delays.length, changes),
      },
      // Waiting for Lambda's next poll alone takes 125 ms on average.
      {
        ...{ name: 'p50', value: p50, unit: 'ms' },
        target: streamPollMs < LAMBDA_POLL_MS ? timed(atMost(p50, 150)) : undefined,
      },
      { name: 'p99', value: quantile(delays, 0.99), unit: 'ms' },
    ],
  };
}

/** Times from the call that publishes a change until the watcher has it. */
async function delaysOf(changes: number, streamPollMs: number): Promise<number[]> {
  // In a separate process, because here it would look for the sources beside this bundle.
  execFileSync(process.execPath, ['scripts/build-functions.mjs', HANDLERS]);
  await using local = await startLocalTable();
  await using bus = await startEventBridge('bus');
  const iot = await IotStub.start();
  const { clientConfig } = local;
  await using holdfast = new Holdfast({ table: TABLE, clientConfig });
  await holdfast.createTable();
  const fanOut = await loadHandlerAt<typeof fanOutHandler>(
    resolve(HANDLERS, 'fanout/handler.mjs'),
    {
      AWS_ENDPOINT_URL_EVENTBRIDGE: bus.endpoint,
      HOLDFAST_EVENT_BUS: 'bus',
      HOLDFAST_TABLE: 'table',
      HOLDFAST_PUSH_ENDPOINT: `http://${iot.host}`,
    },
  );
  await using _bridge = new StreamBridge({
    source: await local.changes(TABLE),
    invoke: (event) => fanOut(event as unknown as StreamEvent),
    mapping: { filters: Object.values(STREAM_FILTERS) as unknown as EventPattern[] },
    pollMs: streamPollMs,
  });
  const document = config<{ readonly n: number }>(holdfast, NAME);
  await document.publish({ n: 1 });
  const broker = `ws://${iot.host}`;
  const watcher = watch({ clientConfig, table: TABLE, name: NAME, broker });
  try {
    await watcher.seen(1);
    while (iot.clientIds.length === 0) await delay(10);
    // Wait for the poll that follows the subscription, so it is not mistaken for a hint.
    await delay(3_500);
    const delays: number[] = [];
    for (let version = 2; version <= changes + 1; version += 1) {
      // Publish at a random moment between two polls of the stream.
      await delay(Math.random() * streamPollMs);
      const begunMs = Date.now();
      await document.publish({ n: version });
      delays.push((await watcher.seen(version)) - begunMs);
    }
    return delays;
  } finally {
    await watcher.stop();
    await iot.stop();
  }
}

function watch(work: Work) {
  const child = startWorker(work);
  const times = new Map<number, number>();
  createInterface({ input: child.stdout }).on('line', (line) => {
    const [version, atMs] = JSON.parse(line) as [number, number];
    times.set(version, atMs);
  });
  return {
    async seen(version: number): Promise<number> {
      const deadline = performance.now() + 30_000;
      for (;;) {
        const atMs = times.get(version);
        if (atMs !== undefined) return atMs;
        if (performance.now() > deadline) throw new Error(`version ${version} was never seen`);
        await delay(1);
      }
    },
    stop: () => killProcess(child),
  };
}
