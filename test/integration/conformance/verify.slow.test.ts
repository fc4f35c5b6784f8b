import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { DynamoDBClient, ScanCommand } from '@aws-sdk/client-dynamodb';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { Engine, FailureReason } from '../../../lib/core/table/engine.ts';
import { systemClock } from '../../../lib/core/util/clock.ts';
import { systemRandom } from '../../../lib/core/util/random.ts';
import { Holdfast } from '../../../lib/index.ts';
import { startLocalTable } from '../../../lib/local/index.ts';
import { MemoryEngine } from '../../../lib/testing/emulator/engine.ts';
import { intercept } from '../../../lib/testing/intercept.ts';
import { checkAgreement } from '../../../tools/admin/verify/agreement.ts';
import { checkDates } from '../../../tools/admin/verify/dates.ts';
import { skipped } from '../../../tools/admin/verify/finding.ts';
import { Fixture } from '../../../tools/admin/verify/fixture.ts';
import * as guarantees from '../../../tools/admin/verify/guarantees.ts';
import { checkOneItem } from '../../../tools/admin/verify/one-item.ts';
import { checkPermissions } from '../../../tools/admin/verify/permissions.ts';
import { lineOf, reportOf } from '../../../tools/admin/verify/report.ts';
import { type Result, runCheck, verify } from '../../../tools/admin/verify/verify.ts';
import { resultOf, startProcess } from '../../support/system/processes.ts';
import { temporaryFolder } from '../../support/system/temporary-folder.ts';
import { serviceError, startWireServer } from '../../support/system/wire-server.ts';
import { environmentFor } from '../processes/support/command-environment.ts';

const { checkExclusion, checkFences, checkLateCopies, checkTransactions } = guarantees;
const SLOW = { timeout: 60_000 };

test('a correct table passes every check, and is left unchanged', SLOW, async () => {
  const { clientConfig, stop } = await startLocalTable();
  await using holdfast = new Holdfast({ table: 'sound', clientConfig });
  await holdfast.createTable();
  const results: Result[] = [];
  const cost = await verify({ table: 'sound', clientConfig }, (result) => results.push(result));
  const others = results.filter(({ finding }) => finding.kind !== 'holds');
  expect(others.map((result) => lineOf(result))).toEqual([
    expect.stringMatching(/^skipped .* Throttling: .* without being throttled/),
    expect.stringMatching(/^skipped .* Announcements: give the name of the event bus/),
  ]);
  expect(cost.requests).toBeGreaterThan(0);
  const report = reportOf('verify', 'now', results);
  expect(report).toMatch(/^\| Exclusion \| passed \| 20 turns of 4 /m);
  expect(report).toMatch(/^\| Throttling \| not shown \| /m);
  const client = new DynamoDBClient(clientConfig);
  expect(await client.send(new ScanCommand({ TableName: 'sound' }))).toMatchObject({ Count: 0 });
  client.destroy();
  await stop();
});

test('a run that is aborted skips the remaining checks, and deletes its rows', async () => {
  const { clientConfig, stop } = await startLocalTable();
  await using holdfast = new Holdfast({ table: 'aborted', clientConfig });
  await holdfast.createTable();
  const interruption = new AbortController();
  const passed: string[] = [];
  await verify({ table: 'aborted', clientConfig, signal: interruption.signal }, (result) => {
    if (result.finding.kind === 'holds') passed.push(result.title);
    interruption.abort();
  });
  expect(passed).toEqual(['Permissions', 'Cleaning up']);
  await stop();
});

test('npm run verify shows and reports its endpoint without the password', SLOW, async () => {
  // Each check ends at its first request, and the report is still written.
  const server = await startWireServer(() => serviceError('AccessDeniedException'));
  onTestFinished(server.close);
  const folder = temporaryFolder();
  const [plain, path] = [`${server.client.endpoint}`, join(folder, 'report.md')];
  const url = plain.replace('//', '//ada:secret@');
  const program = ['tools/cli/verify-report.ts'];
  const words = [...program, '--table', 'denied', '--endpoint', url, '--report', path];
  const child = startProcess(process.execPath, words, { env: environmentFor(plain) });
  const { stdout, stderr } = await resultOf(child);
  const report = readFileSync(path, 'utf8');
  expect(report).toContain(`, ${plain}, Node`);
  expect(stdout + stderr + report).not.toContain('secret');
});

test('a report names neither the account nor the caller, even in an error', () => {
  const detail = 'arn:aws:sts::123456789012:assumed-role/admin/ada may not\nuse 123456789012/queue';
  const results = [{ title: 'Locks', finding: { kind: 'broken', detail }, tookMs: 1 } as const];
  expect(reportOf('verify', 'now', results)).toContain(
    '| Locks | FAILED | (an ARN) may not use (a number)/queue | 1 ms |',
  );
});

test('a missing table ends the run', async () => {
  const { clientConfig, stop } = await startLocalTable();
  await expect(verify({ table: 'nowhere', clientConfig })).rejects.toThrow(
    "'nowhere' does not exist",
  );
  await stop();
});

function fixtureOf(engine: Engine): Fixture {
  const parts = { clock: systemClock, random: systemRandom, engine };
  return new Fixture({
    ...parts,
    table: 'memory',
    namespace: 'default',
    replication: { kind: 'none' },
  });
}

test('a table without transactions passes', SLOW, async () => {
  const failure = { reason: 'unsupported', retryable: false, message: 'no transactions' } as const;
  class Regional extends MemoryEngine {
    override transactGet = async () => ({ kind: 'failed', failure }) as const;
    override transactWrite = async () => ({ kind: 'failed', failure }) as const;
  }
  const fixture = fixtureOf(new Regional());
  expect((await checkAgreement(fixture)).kind).toBe('holds');
  // An emulator may lack transactions too, so the finding must not speak of regions.
  expect(await checkTransactions(fixture)).toEqual(skipped('this table has no transactions'));
});

test.each(['strong', 'unknown'] as const)(
  'a table that calls transactions invalid passes if its replication is %s',
  async (kind) => {
    const failure = { reason: 'invalid-request', retryable: false, message: 'no' } as const;
    const refusing = (losesUpdates: boolean) => {
      const engine = intercept(new MemoryEngine(), async (call, next) => {
        if (call.operation.startsWith('transact')) return { kind: 'failed', failure };
        const isUpdate = call.operation === 'write' && call.request.kind === 'update';
        return losesUpdates && isUpdate ? { kind: 'applied' } : next();
      });
      const replication = { kind, regions: [], reason: 'AccessDeniedException' };
      return new Fixture({ ...fixtureOf(engine), engine, replication });
    };
    expect(await checkOneItem(refusing(false))).toMatchObject({ kind: 'holds' });
    expect(await checkPermissions(refusing(false))).toMatchObject({ kind: 'holds' });
    expect(await checkTransactions(refusing(false))).toMatchObject({ kind: 'skipped' });
    const detail = expect.stringMatching(/ended with: gave up after 3 attempts.*; thrown at 1; 0$/);
    expect(await checkOneItem(refusing(true))).toEqual({ kind: 'broken', detail });
  },
);

test('an interrupted run leaves only rows with a time to live', SLOW, async () => {
  const memory = new MemoryEngine();
  const fixture = fixtureOf(memory);
  for (const check of [checkAgreement, ...Object.values(guarantees)]) await check(fixture);
  const left = memory.tables.itemsOf('memory');
  expect(left.length).toBeGreaterThan(5);
  expect(left.filter(({ ttl }) => ttl === undefined)).toEqual([]);
});

/** An engine on which the chosen requests fail. Error responses have a `Date` header too. */
function failing(reason: FailureReason, fails: (request: string) => boolean): Engine {
  const failure = { reason, retryable: false, message: reason };
  return intercept(new MemoryEngine(), async ({ request, options }, next) =>
    fails(JSON.stringify([request, options]))
      ? { kind: 'failed', failure, dateMs: Date.now() }
      : next(),
  );
}

describe.each(
  Object.entries({ checkPermissions, checkAgreement, checkOneItem, checkDates, ...guarantees }),
)('%s', (name, check) => {
  test.each(['access-denied', 'throttled', 'unsupported'] as const)(
    'does not pass on %s',
    async (reason) => {
      const { finding } = await runCheck(name, () => check(fixtureOf(failing(reason, () => true))));
      const isSkipped = check === checkTransactions && reason === 'unsupported';
      const isMissing = check === checkPermissions && reason === 'access-denied';
      const words = isSkipped
        ? 'no transactions'
        : isMissing
          ? 'missing: dynamodb:GetItem'
          : reason;
      expect(finding).toEqual({
        kind: isSkipped ? 'skipped' : 'broken',
        detail: expect.stringContaining(words),
      });
    },
  );

  test('passes with a policy for one namespace', SLOW, async () => {
    const confined = failing('access-denied', (request) => !request.includes('"default#'));
    const kind = check === guarantees.checkThrottling ? 'skipped' : 'holds';
    expect(await check(fixtureOf(confined))).toMatchObject({ kind });
  });
});

test('the check of throttling passes once a write is throttled', async () => {
  let writes = 0;
  const busy = failing('throttled', () => ++writes > 10);
  expect(await guarantees.checkThrottling(fixtureOf(busy))).toMatchObject({ kind: 'holds' });
});

test.each(Object.entries({ checkLateCopies, checkTransactions }))(
  '%s does not pass if its copies fail',
  async (_, check) => {
    const seen = new Set<string>();
    const engine = failing('throttled', (request) => {
      const [statement, options] = JSON.parse(request);
      const id = options?.token ?? JSON.stringify(statement);
      const isCopy = request.includes('"update"') && seen.has(id);
      seen.add(id);
      return isCopy;
    });
    await expect(check(fixtureOf(engine))).rejects.toThrow('a request failed');
  },
);

/** Keeps the condition's text, because a request with unused placeholders is invalid. */
function alwaysTrue<Statement extends { readonly condition?: string | undefined }>(
  statement: Statement,
): Statement {
  if (statement.condition === undefined) return statement;
  const condition = `${statement.condition} OR attribute_exists(pk) OR attribute_not_exists(pk)`;
  return { ...statement, condition };
}

describe('a table that ignores conditions', SLOW, () => {
  const checks = { checkFences, checkLateCopies, checkTransactions };
  const unsound = () =>
    fixtureOf(
      intercept(new MemoryEngine(), (call, next) => {
        if (call.operation === 'write') return next({ ...call, request: alwaysTrue(call.request) });
        if (call.operation !== 'transactWrite') return next();
        return next({ ...call, request: call.request.map(alwaysTrue) });
      }),
    );

  test.each([
    [
      'checkFences',
      /^the writes of a new, an old and a new holder were applied, applied, applied$/,
    ],
    ['checkLateCopies', /^a late copy of an old request took the lock from its holder$/],
    ['checkTransactions', /^after 20 transfers of 1 the balances are -(\d+) and \1$/],
  ] as const)('is detected by %s', async (name, detail) => {
    const finding = await checks[name](unsound());
    expect(finding).toEqual({ kind: 'broken', detail: expect.stringMatching(detail) });
  });

  test('makes the lock of checkExclusion fail', async () => {
    await expect(checkExclusion(unsound())).rejects.toMatchObject({ code: 'count-mismatch' });
  });
});

test('checkExclusion detects a lost update', SLOW, async () => {
  let updates = 0;
  const forgetful = intercept(new MemoryEngine(), async (call, next) => {
    const isCounter =
      call.operation === 'write' && call.request.kind === 'put' && 'n' in call.request.item;
    return isCounter && ++updates === 7 ? { kind: 'applied' } : next();
  });
  const detail = '1 of 20 updates were lost';
  expect(await checkExclusion(fixtureOf(forgetful))).toEqual({ kind: 'broken', detail });
});

test('checkExclusion detects clients that hold the lock at the same time', SLOW, async () => {
  const fixture = fixtureOf(new MemoryEngine());
  // Each client finds the lock in a table of its own, and only the counter is shared.
  fixture.open = (label) => fixtureOf(new MemoryEngine()).open(label);
  const detail = expect.stringMatching(/^\d+ of 20 updates were lost$/);
  expect(await checkExclusion(fixture)).toEqual({ kind: 'broken', detail });
});

test.each([
  ['no dates', /^no response has a Date header/, () => undefined],
  [
    'dates a minute apart',
    /^400 responses are at least \d{5} ms apart$/,
    (count: number) => Date.now() + (count % 2) * 60_000,
  ],
])('checkDates detects %s', async (_, detail, dateOf) => {
  let responses = 0;
  const engine = intercept(new MemoryEngine(), async (_, next) => ({
    ...(await next()),
    dateMs: dateOf(++responses),
  }));
  const finding = await checkDates(fixtureOf(engine));
  expect(finding).toEqual({ kind: 'broken', detail: expect.stringMatching(detail) });
});
