/** Random rollouts, and their way through the fan-out and the sentinel to a subscriber. */
import type { Sinks } from '../../../functions/fanout/fan-out.ts';
import {
  parseMessage,
  type SentinelMessage,
  textOfMessage,
} from '../../../functions/sentinel/queue.ts';
import { chainOf } from '../../../functions/sentinel/rows.ts';
import { sleep } from '../../../lib/core/util/clock.ts';
import type { Library } from '../../mutation/load.ts';
import { ChangeScene } from './change-scene.ts';
import { LocalQueue } from './local-queue.ts';

const STEPS = 8;
const INTERVAL_MS = 30_000;
const STREAM_LAG_MS = 500;
/** Longer than any rollout, and than the sentinel needs to announce it. */
const QUIET_MS = 200_000;
/** A pause counts the upper bound of the table's time, which can gain a rollout this much. */
const PAUSE_GAIN_MS = 2_000;

/** The fan-out and the sentinel of a scene, with a queue that repeats and refuses messages. */
function startStack(library: Library, scene: ChangeScene, onEvent: (event: object) => void) {
  const { clock, random, records } = scene;
  const runtime = library.runtimeOf(scene.process().holdfast);
  const { table } = runtime.client;
  const send = async (message: SentinelMessage, delayMs: number) =>
    queue.send(textOfMessage(message), delayMs);
  const parts = library.partsOf(runtime, { table, intervalMs: INTERVAL_MS, send });
  const queue: LocalQueue = new LocalQueue({
    ...{ clock, visibilityMs: 60_000, receivesMax: 5 },
    async consume({ body, attributes }) {
      await library.serve(parseMessage(body), Number(attributes.ApproximateReceiveCount), parts);
    },
  });
  queue.copies = () => random.pick([1, 1, 2]);
  const refusesStarts = random.chance(0.3);
  const sinks: Sinks = {
    putEvents: async (entries) =>
      entries.map(({ Source: source, DetailType, Detail }) => {
        onEvent({ source, 'detail-type': DetailType, detail: JSON.parse(Detail) });
        return undefined;
      }),
    async sendStart(watched) {
      if (refusesStarts) throw new Error('the queue refuses');
      await send({ kind: 'start', ...watched }, 0);
    },
    async parkStart(watched) {
      await parts.chains.write(library.parkStart(table, watched, clock.wallMs()), chainOf);
    },
  };
  const stopping = new AbortController();
  const follow = async () => {
    for (let at = 0; !stopping.signal.aborted; await sleep(clock, STREAM_LAG_MS)) {
      const batch = records.slice(at);
      at += batch.length;
      const options = { eventBus: 'bus', memberMetadata: false, nowMs: 0, clock };
      await library.fanOut(batch, sinks, options);
    }
  };
  void follow();
  return {
    queue,
    resumeParked: () =>
      clock.run(library.restartOverdue(runtime, table, send, { onlyParked: true })),
    [Symbol.dispose]: () => stopping.abort(),
  };
}

/** Plays rollouts that run, pause, end, and supersede each other. Returns what has gone wrong. */
export async function playRollouts(library: Library, seed: number): Promise<string[]> {
  const scene = new ChangeScene(library, seed);
  const { clock, random } = scene;
  const violations: string[] = [];
  const document = library.config<number>(scene.process().holdfast, 'it');
  /** For each value with a rollout, the earliest time at which a subscriber may get it. */
  const fullAtMs = new Map<number, number>();
  let copy: { readonly sequence: number; readonly value: number } | undefined;

  using stack = startStack(library, scene, (event) => {
    // Each event goes to a new environment, with a label and an estimate of the time of its own.
    const own = library.config<number>(scene.process().holdfast, 'it');
    const handler = library.onChanges({
      async 'config.changed'({ sequence }) {
        const { value } = await own.get();
        const isEarly = clock.monotonicMs() < (fullAtMs.get(value) ?? 0);
        if (isEarly) violations.push('a subscriber gets a version before 100%');
        if (sequence > (copy?.sequence ?? 0)) copy = { sequence, value };
      },
    });
    void handler(event as never);
  });

  let newest = 0;
  const rollOut = () => {
    const forMs = random.integer(2_000, 90_000);
    const steps = [
      { percent: 50, forMs },
      ...(random.chance(0.3) ? [{ percent: 100, forMs }] : []),
    ];
    newest += 1;
    fullAtMs.set(newest, clock.monotonicMs() + forMs);
    return document.publish(newest, { rollout: { steps }, supersede: true });
  };
  const steer = (order: 'pause' | 'resume' | 'abort' | 'finish') => () => {
    const gainMs = { pause: PAUSE_GAIN_MS, resume: 0, abort: 0, finish: Infinity }[order];
    fullAtMs.set(newest, (fullAtMs.get(newest) ?? 0) - gainMs);
    // The rollout may have ended in another way.
    return document.rollout[order]().catch(() => undefined);
  };
  const orders = (['pause', 'resume', 'abort', 'finish'] as const).map(steer);
  await clock.run(document.publish(newest));
  for (let step = 0; step < STEPS; step += 1) {
    await clock.run<unknown>(random.pick([rollOut, rollOut, ...orders])());
    await clock.advance(random.pick([100, 5_000, 60_000]));
  }
  await clock.run(rollOut());
  await clock.run(steer('pause')());
  await clock.run(steer('resume')());

  await clock.advance(QUIET_MS);
  await stack.resumeParked();
  await clock.advance(QUIET_MS);
  if (copy?.value !== newest) violations.push('a subscriber never gets the new version');
  if (stack.queue.pending.length > 0) violations.push('the checks of a rollout never end');
  const aborted = await clock.run(steer('abort')());
  if (aborted?.state !== 'aborted') violations.push('an announced rollout cannot be aborted');
  return violations;
}
