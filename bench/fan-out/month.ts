import type { EventTypes } from '../../functions/fanout/event-types.ts';
import { filtersFor } from '../../functions/fanout/event-types.ts';
import { fanOut } from '../../functions/fanout/fan-out.ts';
import type { StreamRecord } from '../../functions/fanout/stream-record.ts';
import { matchesPattern } from '../../lib/local/stream-bridge/event-pattern.ts';
import { streamRecordOf } from '../../test/support/tables/stream-records.ts';
import { atFullSize, atLeast, atMost, type Figure, type Section } from '../common/report.ts';
import { exampleFleet } from '../fleet-size/fleet/example.ts';
import { Fleet } from '../fleet-size/fleet/fleet.ts';
import { BILLED_MS } from '../fleet-size/fleet/steady.ts';
import { MODEL } from '../fleet-size/world.ts';

/** The prices of docs/operating/costs.md. */
const DOLLARS_PER_MILLION_EVENTS = 1.3;
/** The fan-out's nine metrics and the six of its mapping, if each had a value in every hour. */
const METRICS_DOLLARS = 15 * 0.3;
const MONTH_MS = 30 * 86_400_000;

const CHOSEN: Readonly<Record<string, EventTypes>> = {
  'every type': undefined,
  'config.changed and group.member-left': ['config.changed', 'group.member-left'],
  'no type': [],
};

export const month: Section = atFullSize({
  name: 'month',
  async run(scale) {
    const size = scale === 'quick' ? 10 : 1_000;
    const records = await recordFleetAtRest(size);
    const figures: Figure[] = [];
    for (const [name, eventTypes] of Object.entries(CHOSEN)) {
      const millions = ((await countEvents(records, eventTypes)) * (MONTH_MS / BILLED_MS)) / 1e6;
      const dollars = millions * DOLLARS_PER_MILLION_EVENTS + METRICS_DOLLARS;
      // With every type, the bill must be high, or the fleet has released no locks.
      const target = eventTypes === undefined ? atLeast(dollars, 200) : atMost(dollars, 5);
      figures.push(
        { name: `${name}: events`, value: millions, unit: 'million' },
        { name: `${name}: with metrics`, value: dollars, unit: '$', target },
      );
    }
    return {
      title: `The events of ${size} services in a month`,
      method: `a minute of the manual's fleet at rest, with hints and the sentinel; ${MODEL}`,
      figures,
    };
  },
});

async function recordFleetAtRest(size: number): Promise<StreamRecord[]> {
  const records: StreamRecord[] = [];
  let isRecording = false;
  const fleet: Fleet = new Fleet(1, (change) => {
    if (isRecording) records.push(streamRecordOf(change, records.length, fleet.clock.wallMs()));
  });
  await exampleFleet(fleet, size, {});
  isRecording = true;
  await fleet.clock.advance(BILLED_MS);
  isRecording = false;
  await fleet.close();
  return records;
}

/** Each record is a batch of its own, so no event is saved by a merge. */
async function countEvents(records: readonly StreamRecord[], eventTypes: EventTypes) {
  const filters = filtersFor(eventTypes, { hasHints: true, hasSentinel: true });
  const putEvents = async (entries: readonly unknown[]) => entries.map(() => undefined);
  const options = { eventBus: 'bus', eventTypes, memberMetadata: false, nowMs: 0 };
  let count = 0;
  for (const record of records) {
    if (!filters.some((filter) => matchesPattern(filter, record))) continue;
    count += (await fanOut([record], { putEvents }, options)).published;
  }
  return count;
}
