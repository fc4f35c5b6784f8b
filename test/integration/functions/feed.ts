/** Random histories, and their way from the table's stream to a subscriber. */
import type { DetailType } from '../../../functions/events.ts';
import type { EventEntry } from '../../../functions/fanout/entries.ts';
import type { Sinks } from '../../../functions/fanout/fan-out.ts';
import type { StreamRecord } from '../../../functions/fanout/stream-record.ts';
import type { Membership } from '../../../lib/group/index.ts';
import type { Leadership } from '../../../lib/index.ts';
import { matchesPattern } from '../../../lib/local/stream-bridge/event-pattern.ts';
import { VirtualClock } from '../../../lib/testing/index.ts';
import type { Library } from '../../mutation/load.ts';
import { ChangeScene } from './change-scene.ts';

const STEPS = 50;
const LEASE_MS = 3_000;
const TEN_MINUTES_MS = 600_000;

/** Plays a history in which members come, change, leave, and die, beside a document and holds. */
export async function playHistory(library: Library, seed: number) {
  const scene = new ChangeScene(library, seed);
  const { random, clock } = scene;
  const { holdfast, group } = scene.process();
  const members: { membership: Membership; cutOff(): void }[] = [];
  const takeMember = () => members.splice(random.integer(0, members.length), 1)[0];
  let leadership: Leadership | undefined;
  let hasProclaimed = false;

  async function join(step: number) {
    const { group: own, network } = scene.process();
    const membership = await own.join({ id: `w${step}`, leaseMs: LEASE_MS });
    members.push({ membership, cutOff: () => network.isolate() });
  }
  async function lead(step: number) {
    hasProclaimed = leadership !== undefined && random.chance(0.7);
    if (hasProclaimed) return leadership?.proclaim(step);
    await leadership?.resign();
    leadership = leadership ? undefined : await holdfast.election('it').campaign(step);
  }
  const actions = [
    ...[join, join, join, lead, lead],
    (step: number) => members.at(-1)?.membership.update({ weight: step + 2 }),
    (step: number) => members.at(0)?.membership.update({ weight: step + 2 }),
    () => takeMember()?.membership.leave(),
    () => takeMember()?.cutOff(),
    (step: number) => library.config(holdfast, 'it').publish({ step }),
    () => holdfast.lock('it').using(() => {}),
  ];
  for (let step = 0; step < STEPS; step += 1) {
    await clock.run(Promise.resolve<unknown>(random.pick(actions)(step)));
  }
  await clock.run(group.follow());
  await clock.advance(5 * LEASE_MS);
  const living = members.map(({ membership }) => membership.id);
  return { scene, living, leader: leadership && { term: leadership.term, hasProclaimed } };
}

/** What has left the fan-out. */
export interface Delivery {
  /** The records that have invoked the function. */
  readonly records: readonly StreamRecord[];
  readonly events: EventEntry[];
  /** The last revision that a hint has named, by its kind. */
  readonly hinted: Map<string, number>;
  starts: number;
  notes: number;
}

/**
 * Passes the stream through the filters and the function, in random batches. The bus refuses
 * events, some batches come twice, and an operator sends the events of each note again.
 */
export async function deliver(
  library: Library,
  { random, records: all }: ChangeScene,
  { eventTypes, hasHints }: { eventTypes?: readonly DetailType[]; hasHints: boolean },
): Promise<Delivery> {
  const filters = library.filtersFor(eventTypes, { hasHints, hasSentinel: true });
  const records = all.filter((record) => filters.some((each) => matchesPattern(each, record)));
  const delivery: Delivery = { records, events: [], hinted: new Map(), starts: 0, notes: 0 };
  const clock = new VirtualClock({ settles: 'microtasks' });
  let refusedShare = 0;
  const sinks: Sinks = {
    async putEvents(entries) {
      if (entries.length > 10) return entries.map(() => 'ValidationException');
      return entries.map((entry) =>
        random.chance(refusedShare) ? 'ThrottlingException' : void delivery.events.push(entry),
      );
    },
    sendHint: hasHints
      ? async ({ kind, revision }) => void delivery.hinted.set(kind, revision)
      : undefined,
    async sendStart() {
      if (random.chance(0.2)) throw new Error('the queue is away');
      delivery.starts += 1;
    },
  };

  for (let at = 0; at < records.length;) {
    const batch = records.slice(at, at + random.integer(1, random.pick([4, 20, 100])));
    const madeMs = (batch[0]?.dynamodb?.ApproximateCreationDateTime ?? 0) * 1_000;
    const nowMs = madeMs + (random.chance(0.3) ? TEN_MINUTES_MS : 0);
    refusedShare = random.pick([0, 0.3, 1]);
    const options = { eventBus: 'bus', eventTypes, memberMetadata: false, nowMs, clock };
    const report = await clock.run(library.fanOut(batch, sinks, options));
    refusedShare = 0;
    for (const { events = [] } of library.notesOf(report, 0)) {
      delivery.notes += 1;
      await sinks.putEvents(events);
    }
    const isResponseLost = random.chance(0.1);
    if (isResponseLost) continue;
    const resumeAt = report.response.batchItemFailures[0]?.itemIdentifier;
    const failed = batch.findIndex(({ dynamodb }) => dynamodb?.SequenceNumber === resumeAt);
    at += failed === -1 ? batch.length : failed;
  }
  return delivery;
}
