import { metrics, trace } from '@opentelemetry/api';
import {
  AggregationTemporality,
  InMemoryMetricExporter,
  MeterProvider,
  PeriodicExportingMetricReader,
} from '@opentelemetry/sdk-metrics';
import {
  InMemorySpanExporter,
  SimpleSpanProcessor,
  TracerProvider,
} from '@opentelemetry/sdk-trace';
import { expect, onTestFinished, test } from 'vitest';
import { Holdfast } from '../../../../lib/index.ts';
import { instrument } from '../../../../lib/integrations/opentelemetry/index.ts';
import { startLocalTable } from '../../../../lib/local/index.ts';
import { transactions } from '../../../../lib/transaction/index.ts';

const table = 'locks';

function startTelemetry() {
  const spans = new InMemorySpanExporter();
  const exporter = new InMemoryMetricExporter(AggregationTemporality.CUMULATIVE);
  const reader = new PeriodicExportingMetricReader({ exporter, exportIntervalMillis: 1_000_000 });
  const meters = new MeterProvider({ readers: [reader] });
  trace.setGlobalTracerProvider(
    new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter: spans })] }),
  );
  metrics.setGlobalMeterProvider(meters);
  const stop = instrument();
  onTestFinished(async () => {
    stop();
    trace.disable();
    metrics.disable();
    await meters.shutdown();
  });
  /** Latest value of each metric and kind. For histograms, the count. */
  const read = async () => {
    await meters.forceFlush();
    const newest = exporter
      .getMetrics()
      .at(-1)
      ?.scopeMetrics.flatMap(({ metrics }) => metrics);
    const values = (newest ?? []).flatMap(({ descriptor, dataPoints }) =>
      dataPoints.map(({ attributes, value }) => {
        const name = `${descriptor.name} ${Object.values(attributes).join(' ')}`;
        return [name, typeof value === 'number' ? value : value.count] as const;
      }),
    );
    return Object.fromEntries(values);
  };
  return { spans, stop, read };
}

test('waits, holds, leaders and requests are reported', async () => {
  await using local = await startLocalTable();
  const open = () => new Holdfast({ table, clientConfig: local.clientConfig });
  await using one = open();
  await using other = open();
  await one.createTable();
  const { spans, stop, read } = startTelemetry();

  const leadership = await one.election('main').campaign('here');
  const hold = await one.lock('door').acquire();
  const waiting = other.lock('door').acquire();
  await expect.poll(async () => (await one.lock('door').explain()).waiting).toHaveLength(1);
  await hold.release();
  const next = await waiting;
  expect(await read()).toEqual({
    'holdfast.wait.duration election granted': 1,
    'holdfast.wait.duration lock granted': 2,
    'holdfast.contended lock': 1,
    'holdfast.held election': 1,
    'holdfast.held lock': 1,
  });

  one.beginInvocation({ getRemainingTimeInMillis: () => 10_000 });
  await leadership.release();
  await next.release();
  expect(await read()).toMatchObject({
    'holdfast.lost election expired': 1,
    'holdfast.held election': 0,
    'holdfast.held lock': 0,
  });

  await local.stop();
  const { length } = spans.getFinishedSpans();
  expect(spans.getFinishedSpans()[0]).toMatchObject({
    name: 'update locks',
    attributes: { 'db.system.name': 'aws.dynamodb', 'holdfast.outcome': 'answered' },
  });
  await expect(one.lock('door').acquire({ timeoutMs: 300 })).rejects.toMatchObject({
    code: 'store-unavailable',
  });
  expect(await read()).toHaveProperty('holdfast.table.errors update failed');
  expect(spans.getFinishedSpans().length).toBeGreaterThan(length);

  stop();
  const after = spans.getFinishedSpans().length;
  await expect(one.lock('gate').acquire({ timeoutMs: 300 })).rejects.toMatchObject({
    code: 'store-unavailable',
  });
  expect(spans.getFinishedSpans()).toHaveLength(after);
});

test("a transaction's span lists its tables without quotes", async () => {
  await using local = await startLocalTable();
  await using holdfast = new Holdfast({ table, clientConfig: local.clientConfig });
  await holdfast.createTable();
  await using items = new Holdfast({ table: 'items', clientConfig: local.clientConfig });
  await items.createTable();
  const { spans } = startTelemetry();
  const db = transactions(holdfast, { tables: { items: ['pk', 'sk'] } });
  await db.transact((tx) => tx.put('items', { pk: 'a', sk: 'b' }), { key: 'order/1' });
  expect(spans.getFinishedSpans().find(({ name }) => name.startsWith('transact'))).toMatchObject({
    name: 'transact-write items, locks',
    attributes: { 'db.collection.name': 'items, locks' },
  });
});
