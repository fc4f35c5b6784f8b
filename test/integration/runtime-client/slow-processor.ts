/**
 * Takes a first lock with the processor of a small function, under AWS's runtime client and over TLS:
 *
 *   .ci/install-lambda-runtime
 *   node test/integration/runtime-client/slow-processor.ts
 *
 * The function runs on the same Node as this program.
 */
import { randomUUID } from 'node:crypto';
import { atMost, exactly, type Figure, type Section, timed } from '../../../bench/common/report.ts';
import { runBenchmark } from '../../../bench/common/run-benchmark.ts';
import { median, range } from '../../../bench/common/statistics.ts';
import { DEFAULT_REQUEST_TIMEOUT_MS } from '../../../lib/core/runtime/options.ts';
import { Holdfast } from '../../../lib/index.ts';
import { startLocalTable } from '../../../lib/local/local-table.ts';
import { bundle, installLibrary, readHandler, TASKS } from './build.ts';
import { Environment } from './environment.ts';
import type { SeenRequest } from './handlers/first-lock.ts';
import { createCertificate, startTlsTable } from './tls-table.ts';

/** Lambda's default, and the size that we advise. */
const MEMORIES_MB = [128, 256];

const firstLock = (memoryMb: number): Section => ({
  name: `${memoryMb}-mb`,
  async run(scale) {
    await installLibrary();
    const options = { external: ['@aws-sdk/*'] };
    const file = await bundle('first-lock.cjs', readHandler('first-lock'), options);
    const local = await startLocalTable();
    const operator = new Holdfast({ table: 'coordination', clientConfig: local.clientConfig });
    await operator.createTable();
    // Warms up the table and the way to it, whose own start must not count.
    await operator.lock('warm').using(() => fetch(local.endpoint));
    const table = await startTlsTable(local.endpoint, createCertificate(TASKS));
    const variables = {
      ...table.variables,
      // With an extra certificate, Node may parse its roots at its start, and hide what they cost.
      NODE_EXTRA_CA_CERTS: undefined,
      NODE_TLS_REJECT_UNAUTHORIZED: '0',
      NODE_OPTIONS: `${table.variables.NODE_OPTIONS} --use-bundled-ca --no-warnings`,
    };
    const starts: SeenRequest[][] = [];
    while (starts.length < (scale === 'quick' ? 1 : 7)) {
      starts.push(await requestsOfFirstLock(file, variables, memoryMb));
    }
    table.stop();
    await operator.close().then(local.stop);
    const method =
      "the README's function under AWS's runtime client, with the table behind TLS; initialized " +
      'at full speed, and then paused whenever it has used more than its share of a core';
    return {
      title: 'A first lock on a slow processor',
      method,
      figures: figuresOf(starts, memoryMb),
    };
  },
});

async function requestsOfFirstLock(file: string, variables: NodeJS.ProcessEnv, memoryMb: number) {
  const environment = new Environment();
  try {
    await environment.start(file, variables, process.execPath);
    const { kind, body } = await environment.invokeWithMemory(memoryMb, { album: randomUUID() });
    if (kind !== 'response') throw new Error(`the first lock ended with ${kind}: ${body}`);
    return JSON.parse(body) as SeenRequest[];
  } finally {
    environment.stop();
  }
}

function figuresOf(starts: readonly SeenRequest[][], memoryMb: number): Figure[] {
  const timesMs = starts.map(([first]) => first?.durationMs ?? Number.NaN);
  const firstMs = median(timesMs);
  const retried = starts.filter((requests) => requests.length > 1).length;
  return [
    {
      name: `${memoryMb} MB: first request`,
      value: firstMs,
      unit: 'ms',
      spread: range(timesMs, 0),
      target: timed(atMost(firstMs, DEFAULT_REQUEST_TIMEOUT_MS)),
    },
    {
      name: `${memoryMb} MB: retried`,
      value: retried,
      unit: `of ${starts.length} cold starts`,
      target: timed(exactly(retried, 0)),
    },
  ];
}

await runBenchmark('slow-processor', MEMORIES_MB.map(firstLock));
