import { IdempotencyConfig } from '@aws-lambda-powertools/idempotency';
import { DynamoDBPersistenceLayer } from '@aws-lambda-powertools/idempotency/dynamodb';
import { makeHandlerIdempotent } from '@aws-lambda-powertools/idempotency/middleware';
import middy from '@middy/core';
import type { Context } from 'aws-lambda';
import { Holdfast } from '../../lib/index.ts';
import { respondOnce } from '../../lib/integrations/http/index.ts';
import {
  type RunningWireEngine,
  TABLE,
  WIRE_ENGINES,
  type WireEngine,
  withEngine,
} from '../common/engines.ts';
import { atMost, type Figure, type Section, timed } from '../common/report.ts';
import { withRoundTrip } from '../common/round-trip-proxy.ts';
import { median, middleHalf } from '../common/statistics.ts';

type Event = ReturnType<typeof buildEvent>;

const CONTEXT = { getRemainingTimeInMillis: () => 30_000 } as Context;
const BODY_BYTES = { small: 1_024, large: 100 * 1_024 };
const ENGINE = WIRE_ENGINES[0] as WireEngine;

/** Over loopback, only processor time counts. The other is a round trip within a Region. */
const ROUND_TRIPS_MS = [0, 4.5];

export const SECTIONS: readonly Section[] = Object.entries(BODY_BYTES).map(([name, bytes]) => ({
  name,
  async run(scale) {
    const requests = scale === 'full' ? 200 : 10;
    const figures: Figure[] = [];
    for (const ms of ROUND_TRIPS_MS) {
      const found = await withEngine(ENGINE, ({ client, port }) => {
        const measureAt = (near: number) =>
          measure({ ...client, endpoint: `http://127.0.0.1:${near}` }, bytes, requests);
        return ms === 0 ? measureAt(port) : withRoundTrip(port, ms, measureAt);
      });
      figures.push(
        ...found.map((figure) => ({ ...figure, name: `${ms} ms away, ${figure.name}` })),
      );
    }
    return {
      title: `A warm request whose body and response have ${bytes / 1_024} KB of JSON`,
      method:
        `real time on ${ENGINE.name}, over loopback; medians of ${requests} requests with new ` +
        'random bodies, after as many to warm up; the libraries take turns',
      figures,
    };
  },
}));

async function measure(
  client: RunningWireEngine['client'],
  bytes: number,
  requests: number,
): Promise<Figure[]> {
  let runs = 0;
  const work = async ({ body }: Event) => {
    runs += 1;
    return { statusCode: 201, body };
  };
  await using holdfast = new Holdfast({ table: TABLE, clientConfig: client, mode: 'lambda' });
  const place = { tableName: TABLE, keyAttr: 'pk', sortKeyAttr: 'sk', clientConfig: client };
  // The same protection: a key for each caller, and a comparison of the path and the parsed body.
  const config = new IdempotencyConfig({
    eventKeyJmesPath: '[user, headers."idempotency-key"]',
    payloadValidationJmesPath: '[rawPath, powertools_json(body)]',
  });
  const persistenceStore = new DynamoDBPersistenceLayer(place);
  const ours = holdfast.handler((event: Event) =>
    respondOnce(holdfast, event, () => work(event), { caller: event.user }),
  );
  const peer = middy(work).use(makeHandlerIdempotent({ persistenceStore, config }));
  const contestants = [ours, peer].map((handler) => ({
    handler,
    first: [] as number[],
    retry: [] as number[],
  }));
  for (let round = -requests; round < requests; round += 1) {
    const event = buildEvent(bytes);
    for (const kind of ['first', 'retry'] as const) {
      for (const each of round % 2 === 0 ? contestants : contestants.toReversed()) {
        const beganMs = performance.now();
        const { body } = await each.handler(event, CONTEXT);
        if (round >= 0) each[kind].push(performance.now() - beganMs);
        if (body !== event.body) throw new Error('a request has got another response');
      }
    }
  }
  if (runs !== 4 * requests) throw new Error(`${4 * requests} requests ran ${runs} times`);
  return (['first', 'retry'] as const).flatMap((kind) => {
    const [own = [], others = []] = contestants.map((each) => each[kind]);
    const ratio = median(own) / median(others);
    return [
      { name: `${kind}: holdfast`, value: median(own), unit: 'ms', spread: middleHalf(own, 1) },
      {
        name: `${kind}: powertools`,
        value: median(others),
        unit: 'ms',
        spread: middleHalf(others, 1),
      },
      {
        name: `${kind}: holdfast over powertools`,
        value: ratio,
        unit: 'times',
        target: timed(atMost(ratio, 1.1)),
      },
    ];
  });
}

/** An order with as many lines as fill the body. */
function buildEvent(bytes: number) {
  const buildLine = () => ({
    sku: crypto.randomUUID(),
    cents: Math.floor(1e5 * Math.random()),
    options: { gift: Math.random() < 0.5 },
  });
  const lines = Array.from({ length: bytes / (JSON.stringify(buildLine()).length + 1) }, buildLine);
  return {
    rawPath: '/orders',
    headers: { 'idempotency-key': crypto.randomUUID() },
    requestContext: { http: { method: 'POST' } },
    user: 'ada',
    body: JSON.stringify({ lines }),
  };
}
