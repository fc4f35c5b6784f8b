import type { Announcement } from '../../../functions/events.ts';
import type { EventEntry } from '../../../functions/fanout/entries.ts';
import { STREAM_FILTERS } from '../../../functions/fanout/filters.ts';
import type { StreamRecord } from '../../../functions/fanout/stream-record.ts';
import { withPosition } from '../../../functions/position.ts';
import { rowOf } from '../../../lib/core/hold/row/rows.ts';
import type { Attributes } from '../../../lib/core/table/attribute.ts';
import { decodeItem } from '../../../lib/core/table/codec.ts';
import { MEMBER } from '../../../lib/core/table/schema.ts';
import type { GroupMember } from '../../../lib/group/index.ts';
import { type MemberRow, memberRowOf, membersOf } from '../../../lib/group/rows.ts';
import { matchesPattern } from '../../../lib/local/stream-bridge/event-pattern.ts';
import { MemoryEngine } from '../../../lib/testing/emulator/engine.ts';
import type { ItemChange } from '../../../lib/testing/emulator/tables.ts';
import { FaultEngine, SeededRandom, VirtualClock } from '../../../lib/testing/index.ts';
import { ItemHistory } from '../../../lib/testing/item-history.ts';
import type { Library } from '../../mutation/load.ts';
import type { Fact } from '../../simulation/checkers/consumer.ts';
import { streamRecordOf } from '../../support/tables/stream-records.ts';

const FILTERS = Object.values(STREAM_FILTERS).map((filter) => JSON.parse(JSON.stringify(filter)));

export function describeMember({
  incarnation,
  version,
}: Pick<GroupMember, 'incarnation' | 'version'>): string {
  return `${incarnation} ${version}`;
}

/** A table with a stream, which also records the true states of its resources. */
export class ChangeScene {
  readonly clock = new VirtualClock({ settles: 'microtasks' });
  readonly random: SeededRandom;
  readonly table: Fact[] = [];
  readonly records: StreamRecord[] = [];
  readonly #library: Library;
  readonly #engine = new MemoryEngine({ clock: this.clock, onChange: (each) => this.#note(each) });
  readonly #history = new ItemHistory(this.clock);
  readonly #members = new Map<string, MemberRow>();
  #processes = 0;

  constructor(library: Library, seed: number) {
    this.#library = library;
    this.random = new SeededRandom(seed);
  }

  process({ latency = { fromMs: 1, toMs: 10 } } = {}) {
    const { clock } = this;
    const label = `p${this.#processes++}`;
    const random = this.random.fork(label);
    const engine = new FaultEngine(this.#engine, {
      clock,
      random: random.fork('net'),
      latency,
      history: this.#history,
    });
    const holdfast = new this.#library.Holdfast({ label, clock, random, engine, mode: 'service' });
    const group = this.#library.group(holdfast, 'it', { pollMs: 1_000, sweepMs: 1_000 });
    return { holdfast, group, network: engine };
  }

  /** Runs the function on batches of random size, with a bus that has outages. */
  async fanOut(records = this.records, { batchMax = 4 } = {}): Promise<EventEntry[]> {
    const { random } = this;
    const sent: EventEntry[] = [];
    const putEvents = async (entries: readonly EventEntry[]) =>
      entries.map((entry) => (random.chance(0.2) ? 'Throttled' : void sent.push(entry)));
    const options = { eventBus: 'bus', memberMetadata: false, nowMs: 0 };
    for (let at = 0; at < records.length;) {
      const batch = records.slice(at, at + random.integer(1, batchMax));
      const { response } = await this.#library.fanOut(batch, { putEvents }, options);
      const [failure] = response.batchItemFailures;
      at = failure === undefined ? at + batch.length : Number(failure.itemIdentifier);
    }
    return sent;
  }

  /** Returns the events as a bus may deliver them: repeated, and in any order. */
  scramble(entries: readonly EventEntry[]): EventEntry[] {
    const { random } = this;
    const spread = random.pick([2, 10, 1_000]);
    return entries
      .flatMap((entry, at) =>
        (random.chance(0.3) ? [at, at] : [at]).map((place) => ({
          entry,
          place: place + spread * random.fraction(),
        })),
      )
      .sort((one, other) => one.place - other.place)
      .map(({ entry }) => entry);
  }

  #note(change: ItemChange): void {
    this.#history.record(change);
    const { after } = change;
    const record = streamRecordOf(change, this.records.length, this.clock.wallMs());
    if (FILTERS.some((filter) => matchesPattern(filter, record))) this.records.push(record);
    const fact = after && this.#factIn(after);
    if (fact !== undefined) this.table.push(fact);
  }

  #factIn(item: Attributes): Fact | undefined {
    const { sk, revision } = decodeItem(item, Number);
    if (sk === 'head') return { subject: 'config', state: `${revision}` };
    if (sk === 'hold#election') {
      const [leader] = rowOf(item).holders;
      return { subject: 'leader', state: leader && `${leader.token}` };
    }
    if (sk === 'hold#lock') {
      const { holders, queue } = rowOf(item);
      const isIdle = holders.length + queue.length === 0;
      return isIdle ? { subject: 'lock', state: `free at ${revision}` } : undefined;
    }
    if (!`${sk}`.startsWith(MEMBER)) return undefined;
    const row = memberRowOf(item);
    this.#members.set(`${sk}`, row);
    const member = membersOf([...this.#members.values()]).find(({ id }) => id === row.id);
    return { subject: `member ${row.id}`, state: member && describeMember(member) };
  }
}

/** Handles events as the manual says, and returns what it has believed. */
export function consume(entries: readonly EventEntry[]): Fact[] {
  const last = new Map<string, number>();
  return entries.flatMap(({ DetailType, Detail }) => {
    const detail = withPosition({ 'detail-type': DetailType }, JSON.parse(Detail));
    const event = { type: DetailType, detail } as Announcement;
    const fact = factOf(event);
    if (event.detail.sequence <= (last.get(fact.subject) ?? -1)) return [];
    last.set(fact.subject, event.detail.sequence);
    return fact;
  });
}

function factOf({ type, detail }: Announcement): Fact {
  switch (type) {
    case 'config.changed':
      return { subject: 'config', state: `${detail.revision}` };
    case 'leader.changed':
      return {
        subject: 'leader',
        state: detail.change === 'resigned' ? undefined : `${detail.term}`,
      };
    case 'lock.released':
      return { subject: 'lock', state: `free at ${detail.sequence}` };
    case 'group.member-left':
      return { subject: `member ${detail.member}`, state: undefined };
    default:
      return { subject: `member ${detail.member}`, state: describeMember(detail) };
  }
}
