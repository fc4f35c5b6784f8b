/** The example fleet of the manual: its bill with several settings, and what they do to delays. */
import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { config } from '../../../lib/config/index.ts';
import { runtimeOf } from '../../../lib/core/runtime/runtime.ts';
import { monthProvisioned } from '../../../lib/core/table/prices.ts';
import { sleep } from '../../../lib/core/util/clock.ts';
import { group, type JoinOptions } from '../../../lib/group/index.ts';
import { GroupStore } from '../../../lib/group/store.ts';
import type { Holdfast } from '../../../lib/index.ts';
import type { Fleet, Scenario, Server } from './fleet.ts';
import { BILLED_MS, perSecond, SIZES, watchDocuments } from './steady.ts';

/** Settings that lower the bill of the example fleet. */
interface Savings {
  readonly hasHints?: boolean;
  readonly join?: JoinOptions;
}

/** Starts the example fleet, and returns its bill at rest. */
export async function exampleFleet(fleet: Fleet, size: number, { hasHints, join }: Savings) {
  const hints = hasHints ? fleet.hints() : undefined;
  const servers = fleet.start(size, hints);
  await fleet.settle(servers, ['servers', 'workers'], join);
  await watchDocuments(fleet, servers, 20);
  void fleet.spread(servers, 15_000, async ({ holdfast, clock, number }) => {
    const job = holdfast.lock(`job/${number}`);
    while (true) await Promise.all([job.using(() => sleep(clock, 50)), sleep(clock, 15_000)]);
  });
  await fleet.clock.advance(hasHints ? 30_000 : 10_000);
  // Rare polls need longer to average out in a small fleet.
  const bill = await fleet.billFor(size < 100 ? 3 * BILLED_MS : BILLED_MS);
  const costs = { dollars: bill.dollarsPerMonth, provisioned: monthProvisioned(perSecond(bill)) };
  return { servers, hints, costs };
}

const EXAMPLE = '2 groups, 20 documents, 4 locks a minute';
const PROVISIONED = { label: 'the same with provisioned capacity', unit: '$' } as const;

export const month: Scenario = {
  name: 'month',
  title: EXAMPLE,
  // Groups change their way of reading at 64 members.
  sizes: [10, 63, 64, 100, 1_000],
  metrics: { dollars: { label: EXAMPLE, unit: '$', atMost: 950 }, provisioned: PROVISIONED },
  measure: async (fleet, size) => (await exampleFleet(fleet, size, {})).costs,
};

export const hintedMonth: Scenario = {
  name: 'month-with-hints',
  title: `${EXAMPLE}, with hints`,
  sizes: SIZES,
  metrics: { dollars: { label: `${EXAMPLE}, with hints`, unit: '$' }, provisioned: PROVISIONED },
  measure: async (fleet, size) => (await exampleFleet(fleet, size, { hasHints: true })).costs,
};

const RARE_HEARTBEATS = { leaseMs: 30_000, heartbeatMs: 20_000 } as const;

export const tunedMonth: Scenario = {
  name: 'month-tuned',
  title: `${EXAMPLE}, with hints and rare heartbeats`,
  sizes: SIZES,
  metrics: {
    dollars: { label: `${EXAMPLE}, with hints and rare heartbeats`, unit: '$', atMost: 420 },
    provisioned: PROVISIONED,
    change: { label: 'a new version of a document: all have it', unit: 's', atMost: 1 },
    join: { label: 'one join: all views agree', unit: 's', atMost: 1 },
    deaths: { label: 'the sweeper and one in 20 die: all views agree', unit: 's', atMost: 35 },
  },
  async measure(fleet, size) {
    const savings = { hasHints: true, join: RARE_HEARTBEATS };
    const { servers, hints, costs } = await exampleFleet(fleet, size, savings);
    const { holdfast } = fleet.process({ hints });
    const change = await secondsForChange(fleet, servers, holdfast);
    const join = await secondsForJoin(fleet, servers, holdfast);
    return { ...costs, change, join, deaths: await secondsForDeaths(fleet, servers) };
  },
};

async function secondsForChange(fleet: Fleet, servers: readonly Server[], publisher: Holdfast) {
  const documents = servers.map(({ holdfast }) => config(holdfast, 'document-0'));
  await fleet.clock.run(Promise.all(documents.map((each) => each.ready())));
  void config(publisher, 'document-0').publish({ limit: 2 });
  return fleet.secondsUntil(() => documents.every(({ version }) => version === 2));
}

async function secondsForJoin(fleet: Fleet, servers: readonly Server[], newcomer: Holdfast) {
  void group(newcomer, 'servers').join();
  const seconds = await fleet.secondsUntil(() =>
    servers.every((server) => server.servers.current?.members.length === servers.length + 1),
  );
  await fleet.clock.run(newcomer.close());
  return seconds;
}

/** The sweeper dies at the worst moment: just after its heartbeat. */
async function secondsForDeaths(fleet: Fleet, servers: readonly Server[]) {
  const { table, head } = new GroupStore(runtimeOf(fleet.process().holdfast), 'servers');
  const label = await fleet.clock.run(table.read(head, ({ sweptBy }) => sweptBy));
  const sweeper = servers.find(({ holdfast }) =>
    isDeepStrictEqual(label, { S: runtimeOf(holdfast).client.label }),
  );
  assert(sweeper?.membership !== undefined);
  const { membership } = sweeper;
  let leftMs = Number.POSITIVE_INFINITY;
  while (membership.remainingMs() < leftMs) {
    leftMs = membership.remainingMs();
    await fleet.clock.advance(100);
  }
  for (const server of servers.filter((each) => each === sweeper || each.number % 20 === 19)) {
    fleet.running.delete(server);
    server.clock.stop();
  }
  return fleet.secondsUntilAgreement();
}
