/** The check Large batch in virtual time, with a function that has 50 sockets. */
import { expect, test } from 'vitest';
import type { Interceptor } from '../../../lib/testing/index.ts';
import {
  type MeasuredBatch,
  noticingThrottling,
  runBatch,
} from '../../../tools/verify-aws/app/batch.ts';
import { expectFound } from '../../mutation/control.ts';
import { loadLibrary } from '../../mutation/load.ts';
import type { MutantName } from '../../mutation/mutants.ts';
import { withSockets } from '../../support/stage/sockets.ts';
import { CheckedTable, matches, rejects } from './checked-table.ts';
import { deploymentOf, findingOf } from './deployments.ts';

interface Run {
  readonly bug?: MutantName;
  readonly isEmulated?: boolean;
}

async function checkOn(table: CheckedTable, { bug, isEmulated = false }: Run = {}) {
  const { Holdfast } = await loadLibrary(bug);
  const { clock } = table;
  const deployment = deploymentOf({ clock, isEmulated });
  let invocations = 0;
  const invoke = async (): Promise<MeasuredBatch> => {
    invocations += 1;
    let throttledRequests = 0;
    const engine = noticingThrottling(withSockets(table.network, 50), () => {
      throttledRequests += 1;
    });
    const holdfast = new Holdfast({ engine, clock, random: table.random, mode: 'service' });
    const batch = await runBatch({
      holdfast,
      id: `job-${invocations}`,
      nowMs: () => clock.monotonicMs(),
    });
    return { ...batch, throttledRequests, memoryMb: '512', peakMemoryMb: 120.4 };
  };
  deployment.invoke = invoke as () => Promise<never>;
  const { kind, detail } = await clock.run(findingOf('Large batch', deployment));
  return `${kind}: ${detail}`;
}

/** Each request ends well within its timeout, unless it first has to wait for a socket. */
function slowTable(): CheckedTable {
  const table = new CheckedTable();
  table.network.setLatency({ fromMs: 400, toMs: 400 });
  return table;
}

test('Large batch reports its memory, its duration, and its failed calls', async () => {
  expect(await checkOn(slowTable())).toMatch(
    /^holds: with 512 MB \(at most 120 MB used\): 300 parallel calls under a lock took 1\d\.\d s, and 0 failed$/,
  );
});

test('Large batch fails if calls that flood the sockets cost the lock around them', async () => {
  const bug = 'burst-floods-the-sockets';
  expectFound(
    bug,
    await checkOn(slowTable(), { bug }),
    /^broken: .* The lock around them failed: HoldEndedError/,
  );
});

test.each([false, true])('Large batch fails with one call, emulated: %s', async (isEmulated) => {
  const table = new CheckedTable(rejects(/batch[^"]+299/, 'access-denied'));
  expect(await checkOn(table, { isEmulated })).toMatch(/^broken: .* 1 failed\. .*access-denied/);
});

function throttles(pattern: RegExp): Interceptor {
  const failure = { reason: 'throttled', retryable: true, message: 'throttled' } as const;
  return async (call, next) => (matches(call, pattern) ? { kind: 'failed', failure } : next());
}

test('Large batch is not shown if throttling fails a call in each attempt', async () => {
  expect(await checkOn(new CheckedTable(throttles(/batch[^"]+299/)))).toMatch(
    /^skipped: .* 1 failed\..* Throttled requests: [1-9]/,
  );
});

test('Large batch passes if only its first attempt is throttled', async () => {
  expect(await checkOn(new CheckedTable(throttles(/job-1[^"]+299/)))).toMatch(/^holds/);
});

test('Large batch is not shown on an emulator', async () => {
  expect(await checkOn(new CheckedTable(), { isEmulated: true })).toMatch(/^skipped: .* 0 failed/);
});

test.each([
  { kind: 'reject', reason: 'throttled' },
  { kind: 'error-after' },
  { kind: 'lose-answer' },
] as const)('one fault changes no verdict of Large batch: %j', async (fault) => {
  // The first request acquires the lock around the calls.
  for (const nth of [1, 400]) {
    const table = new CheckedTable();
    let requests = 0;
    const line = table.network.onNext(fault, () => ++requests === nth);
    expect(await checkOn(table), `request ${nth}`).toMatch(/^holds/);
    expect(line.hit).toBe(true);
  }
});
