import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { STREAM_FILTERS } from '../../../functions/fanout/filters.ts';
import type { handler } from '../../../functions/fanout/handler.ts';
import type { StreamEvent } from '../../../functions/fanout/stream-record.ts';
import { config } from '../../../lib/config/index.ts';
import { group } from '../../../lib/group/index.ts';
import { Holdfast } from '../../../lib/index.ts';
import { type LocalTable, startLocalTable } from '../../../lib/local/index.ts';
import type { EventPattern } from '../../../lib/local/stream-bridge/event-pattern.ts';
import type { EventSourceMapping } from '../../../lib/local/stream-bridge/mapping.ts';
import { StreamBridge } from '../../../lib/local/stream-bridge/stream-bridge.ts';
import type { StreamSource } from '../../../lib/local/stream-bridge/stream-source.ts';
import { openDynamoStream } from '../../support/tables/dynamo-stream.ts';
import type { BusEvent, EventBridgeStub } from '../functions/event-bridge-stub.ts';
import { startEventBridge } from '../functions/event-bridge-stub.ts';
import { loadHandler } from '../functions/load-handler.ts';
import { lackOf } from './capabilities.ts';
import { ENGINES, TABLE, useEngine } from './engines.ts';

/** The deployed mapping, as far as a bridge supports it. */
const MAPPING: EventSourceMapping = {
  filters: Object.values(STREAM_FILTERS) as unknown as EventPattern[],
  reportsItemFailures: true,
  bisectsOnError: true,
  retryAttempts: 5,
};

const BUS = 'conformance-bus';

/** An engine with a stream or a change feed. */
interface Stage {
  readonly source: () => Promise<StreamSource>;
  readonly open: (namespace: string) => Holdfast;
}

interface Tale {
  readonly events: readonly BusEvent[];
  readonly bridge: StreamBridge;
}

// Later files run in the same process, and must not see the function's environment.
const ENVIRONMENT = { ...process.env };
afterAll(() => {
  for (const name of Object.keys(process.env)) if (!(name in ENVIRONMENT)) delete process.env[name];
  Object.assign(process.env, ENVIRONMENT);
});

/** Passes the changes made by `write` to the bundled function, with a bus that sometimes fails. */
async function follow(
  stage: Stage,
  namespace: string,
  bus: EventBridgeStub,
  write: (holdfast: Holdfast) => Promise<void>,
): Promise<Tale> {
  const fanOut = await loadHandler<typeof handler>('fanout', {
    AWS_ENDPOINT_URL_EVENTBRIDGE: bus.endpoint,
    HOLDFAST_EVENT_BUS: BUS,
    HOLDFAST_TABLE: TABLE,
  });
  const filters = Object.values(STREAM_FILTERS).map((filter) => ({
    ...filter,
    dynamodb: {
      ...filter.dynamodb,
      // Only our own rows, because other tests write to the same table.
      Keys: { ...filter.dynamodb.Keys, pk: { S: [{ prefix: `${namespace}#` }] } },
    },
  }));
  const bridge = new StreamBridge({
    source: await stage.source(),
    invoke: (event) => fanOut(event as unknown as StreamEvent),
    mapping: { ...MAPPING, filters: filters as unknown as EventPattern[] },
    pollMs: 5,
  });
  bus.refuseEntries = 2;
  bus.failRequests = 1;
  await using holdfast = stage.open(namespace);
  await write(holdfast);
  await bridge.settled();
  await bridge.stop();
  return { events: bus.events.filter(({ detail }) => detail.namespace === namespace), bridge };
}

async function publishFive(holdfast: Holdfast): Promise<void> {
  const limits = config<{ readonly perSecond: number }>(holdfast, 'limits');
  for (const perSecond of [1, 2, 3, 4, 5]) await limits.publish({ perSecond });
}

async function joinTakeAndLead(holdfast: Holdfast): Promise<void> {
  const resizers = group(holdfast, 'resizers');
  const [a] = await Promise.all(['a', 'b'].map((id) => resizers.join({ id })));
  await a?.leave();
  for (const _ of [1, 2, 3]) await holdfast.lock('door').using(async () => {});
  const leadership = await holdfast.election('it').campaign('first');
  await leadership.proclaim('second');
  await leadership.resign();
}

function play(name: string, stage: () => Stage, unavailable?: string) {
  describe(`the fan-out function on ${name}`, () => {
    let bus: EventBridgeStub;
    beforeAll(async () => {
      bus = await startEventBridge(BUS);
    });
    afterAll(() => bus[Symbol.asyncDispose]());

    test('sends events for a document, the last one for its last version', async (context) => {
      if (unavailable !== undefined) context.skip(unavailable);
      const { events, bridge } = await follow(stage(), 'documents', bus, publishFive);
      const versions = events.flatMap((event) =>
        event.type === 'config.changed' ? (event.detail.version ?? []) : [],
      );
      expect(versions.at(-1)).toBe(5);
      expect(bridge.counts).toMatchObject({ discarded: 0, gaps: 0, errors: 0 });
      // At least the request that was made to fail.
      expect(bridge.counts.failedInvocations).toBeGreaterThanOrEqual(1);
      // The rows of the versions.
      expect(bridge.counts.filtered).toBeGreaterThanOrEqual(5);
    });

    test('sends events for members, releases and terms, and no others', async (context) => {
      if (unavailable !== undefined) context.skip(unavailable);
      const { events, bridge } = await follow(stage(), 'holds', bus, joinTakeAndLead);
      const members = new Map(
        events.flatMap(({ type, detail }) =>
          'member' in detail ? [[detail.member, type] as const] : [],
        ),
      );
      const gone = 'group.member-left';
      expect(Object.fromEntries(members)).toEqual({ a: gone, b: 'group.member-joined' });
      const tokens = events.flatMap((event) =>
        event.type === 'lock.released' ? event.detail.token : [],
      );
      expect(tokens.length).toBeGreaterThanOrEqual(1);
      expect(tokens).toEqual([...tokens].sort((a, b) => a - b));
      const terms = events.flatMap((event) =>
        event.type === 'leader.changed' ? event.detail.change : [],
      );
      expect(terms.at(-1)).toBe('resigned');
      expect(bridge.counts).toMatchObject({ discarded: 0, gaps: 0, errors: 0 });
      // Three acquisitions and two heartbeats, which are no events.
      expect(bridge.counts.filtered).toBeGreaterThanOrEqual(5);
    });
  });
}

for (const engine of ENGINES) {
  if (lackOf(engine.name, 'streams') !== undefined) continue;
  const running = useEngine(engine);
  const stage = (): Stage => ({
    source: () => openDynamoStream(running().client ?? {}, TABLE),
    open: (namespace) => new Holdfast({ engine: running().open(), table: TABLE, namespace }),
  });
  play(engine.name, stage, engine.unavailable);
}

let local: LocalTable;
beforeAll(async () => {
  local = await startLocalTable();
  await using holdfast = new Holdfast({ table: TABLE, clientConfig: local.clientConfig });
  await holdfast.createTable();
  await local.changes(TABLE);
});
afterAll(() => local.stop());

const embedded = (): Stage => ({
  source: () => local.changes(TABLE),
  open: (namespace) => new Holdfast({ table: TABLE, clientConfig: local.clientConfig, namespace }),
});
play('the embedded table', embedded);
