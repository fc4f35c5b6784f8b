import { expect, test } from 'vitest';
import { fanOut } from '../../../../functions/fanout/fan-out.ts';
import { STREAM_FILTERS } from '../../../../functions/fanout/filters.ts';
import type { StreamRecord } from '../../../../functions/fanout/stream-record.ts';
import { runtimeOf } from '../../../../lib/core/runtime/runtime.ts';
import type { Attributes } from '../../../../lib/core/table/attribute.ts';
import { encodeItem } from '../../../../lib/core/table/codec.ts';
import { sleep } from '../../../../lib/core/util/clock.ts';
import { headPoller } from '../../../../lib/core/watch/head-poller.ts';
import { announce, HEAD, headOf } from '../../../../lib/group/rows.ts';
import { Holdfast } from '../../../../lib/index.ts';
import type { HintMessage } from '../../../../lib/integrations/mqtt/message.ts';
import { ChangeFeed } from '../../../../lib/local/stream-bridge/change-feed.ts';
import { StreamBridge } from '../../../../lib/local/stream-bridge/stream-bridge.ts';
import type { StreamImage } from '../../../../lib/local/stream-bridge/stream-source.ts';
import { MemoryEngine } from '../../../../lib/testing/emulator/engine.ts';
import { SeededRandom, VirtualClock } from '../../../../lib/testing/index.ts';
import { LocalHints } from '../../../support/features/local-hints.ts';

const NAMES = Array.from({ length: 20 }, (_, index) => `group-${index}`);
const CHANGES = 10_000;
const WATCHERS = 3;
const HOUR_MS = 3_600_000;

const addressOf = (name: string) => {
  return { table: 'memory', key: encodeItem({ pk: `default#group#${name}`, sk: HEAD }) };
};
const image = (item: Attributes | undefined) => item as unknown as StreamImage;

/** A table with watchers that rely on hints: they poll hourly, and the run takes minutes. */
class Scene {
  readonly clock = new VirtualClock({ settles: 'microtasks' });
  readonly random = new SeededRandom(1);
  readonly hints = new LocalHints();
  readonly feed = new ChangeFeed('table', this.clock, 2 * CHANGES);
  readonly engine = new MemoryEngine({ clock: this.clock });
  failedHints = 0;

  /** Changes a head, which adds a record to the stream. */
  change(name: string): void {
    const { tables } = this.engine;
    const address = addressOf(name);
    const before = image(tables.peek(address));
    tables.write(announce(address));
    const after = image(tables.peek(address));
    this.feed.append({ keys: image(address.key), before, after });
  }

  watch(label: string) {
    const { clock, engine, hints } = this;
    const random = new SeededRandom(label);
    const runtime = runtimeOf(new Holdfast({ engine, clock, random, label, hints }));
    return NAMES.map((name) => {
      const poller = headPoller(runtime, {
        ...{ kind: 'group', name, address: addressOf(name), parse: headOf },
        revisionOf: ({ revision }) => revision,
      });
      return { name, poller, stop: poller.follow({ pollMs: HOUR_MS }, () => undefined) };
    });
  }

  /** Runs the function with a bus that throttles, and hints that fail, repeat and get reordered. */
  bridge(): StreamBridge {
    const { clock, random, feed, hints } = this;
    const isTrue = (probability: number) => random.fraction() < probability;
    const putEvents = async (entries: readonly unknown[]) =>
      entries.map(() => (isTrue(0.01) ? 'Throttled' : undefined));
    const sendHint = async (hint: HintMessage) => {
      if (isTrue(0.02)) {
        this.failedHints += 1;
        throw new Error('no broker');
      }
      await sleep(clock, random.fraction() * 200);
      hints.publish(hint);
      if (isTrue(0.1)) hints.publish(hint);
    };
    const options = { eventBus: 'bus', memberMetadata: false, nowMs: 0, clock };
    return new StreamBridge({
      ...{ source: feed, clock, random, pollMs: 50 },
      mapping: {
        ...{ filters: Object.values(STREAM_FILTERS), reportsItemFailures: true },
        ...{ bisectsOnError: true, parallelizationFactor: 4 },
      },
      invoke: async ({ Records }) => {
        const records = Records as readonly StreamRecord[];
        return (await fanOut(records, { putEvents, sendHint }, options)).response;
      },
    });
  }
}

test('after 10,000 changes all watchers have the latest state', async () => {
  const scene = new Scene();
  const { clock, random } = scene;
  const watchers = Array.from({ length: WATCHERS }, (_, index) => scene.watch(`watcher-${index}`));
  const all = watchers.flat();
  await clock.advance(1_000);
  expect(all.every(({ poller }) => poller.state?.revision === 0)).toBe(true);
  const bridge = scene.bridge();
  const revisions = new Map(NAMES.map((name) => [name, 0]));
  for (let change = 0; change < CHANGES; change += 1) {
    const name = NAMES[Math.floor(random.fraction() * NAMES.length)] ?? '';
    revisions.set(name, (revisions.get(name) ?? 0) + 1);
    scene.change(name);
    if (change % 50 === 0) await clock.advance(100);
    if (change % 2_500 === 2_499) scene.feed.roll();
  }
  await clock.run(bridge.settled());
  await clock.advance(1_000);
  expect(bridge.counts).toMatchObject({ read: CHANGES, discarded: 0, gaps: 0 });
  expect(scene.failedHints).toBeGreaterThan(0);
  expect(clock.monotonicMs()).toBeLessThan(HOUR_MS / 2);
  for (const { name, poller } of all) expect(poller.state?.revision).toBe(revisions.get(name));
  for (const { stop } of all) stop();
  await clock.run(bridge.stop());
});
