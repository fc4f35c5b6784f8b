/** Each check of `holdfast verify` must fail on a table that lacks what the check claims to show. */
import { describe, expect, test } from 'vitest';
import { sleep } from '../../../lib/core/util/clock.ts';
import { type Interceptor, intercept, SeededRandom } from '../../../lib/testing/index.ts';
import { checkAgreement } from '../../../tools/admin/verify/agreement.ts';
import { checkDates } from '../../../tools/admin/verify/dates.ts';
import {
  checkExclusion,
  checkFences,
  checkTransactions,
} from '../../../tools/admin/verify/guarantees.ts';
import { checkReplication } from '../../../tools/admin/verify/replication.ts';
import { checkCleanup, TABLE_CHECKS } from '../../../tools/admin/verify/verify.ts';
import {
  afterOutage,
  type Check,
  CheckedTable,
  forgets,
  ignoresConditions,
  matches,
  rejects,
} from './checked-table.ts';

const broken = (detail: RegExp) => ({ kind: 'broken', detail: expect.stringMatching(detail) });
const SERVER_ERROR = { kind: 'reject', reason: 'unavailable' } as const;

function tearsOneRead(): Interceptor {
  let reads = 0;
  return async (call, next) =>
    call.operation === 'transactGet' && ++reads === 3
      ? { kind: 'read', items: [{ n: { N: '-99' } }, undefined] }
      : next();
}

test.each<[string, string, Interceptor, RegExp]>([
  ['Permissions', 'Query is denied', rejects(/^query/, 'access-denied'), /missing: dynamodb:Query/],
  ['Requests', 'conditions are ignored', ignoresConditions(), /^an insertion of what is there/],
  [
    'Requests',
    'tokens are ignored',
    (call, next) => next({ ...call, options: {} }),
    /^a copy of that/,
  ],
  ['Exclusion', 'an update is lost', forgets(/"put".*"n":/, 7), /^1 of 20 updates were lost/],
  ['Fences', 'conditions are ignored', ignoresConditions(), /applied, applied, applied/],
  ['Late copies', 'conditions are ignored', ignoresConditions(), /took the lock/],
  ['Transactions', 'conditions are ignored', ignoresConditions(), /the balances are/],
  ['Transactions', 'a read is torn', tearsOneRead(), /read half a transfer/],
  ['One-item transactions', 'a commit is lost', forgets(/^transactWrite/), /ended with: 1; 1;/],
  [
    'Throttling',
    'a busy row refuses',
    async () => ({ kind: 'refused', item: undefined }),
    /with refused/,
  ],
  ['Fences', 'its writes are denied', rejects(/#verify#/, 'access-denied'), /^AccessDeniedError/],
])('%s fails if %s, even beside an outage', async (title, _, defect, detail) => {
  const finding = await new CheckedTable(defect).check(TABLE_CHECKS[title] as Check);
  expect(afterOutage(finding)).toEqual(broken(detail));
});

test.each<[string, Interceptor, RegExp, number, RegExp]>([
  ['Permissions', rejects(/^query/, 'access-denied'), /^query/, 1, /missing: dynamodb:Query/],
  ['Fences', ignoresConditions(), /#verify#/, 2, /were applied, applied$/],
  ['Transactions', tearsOneRead(), /^transactGet/, 8, /read half a transfer/],
  ['One-item transactions', forgets(/^transactWrite/), /^transactWrite/, 2, /ended with: 1; 1;/],
])(
  '%s keeps its violation if an outage then ends the check',
  async (title, defect, pattern, count, detail) => {
    let seen = 0;
    const table = new CheckedTable((call, next) => {
      if (matches(call, pattern)) seen += 1;
      return defect(call, next);
    });
    const fault = table.network.onEvery(SERVER_ERROR, () => seen >= count);
    expect(afterOutage(await table.check(TABLE_CHECKS[title] as Check))).toEqual(broken(detail));
    expect(fault.hit).toBe(true);
  },
);

test('Exclusion fails if the lock excludes, but its fencing tokens do not grow', async () => {
  // Clients propose the tokens, so the defect is planted in them: each client's are lower.
  const table = new CheckedTable();
  let clients = 0;
  const finding = await table.check((fixture) => {
    fixture.open = () => {
      const holdfast = table.open();
      const lock = holdfast.lock('counter');
      const using = lock.using.bind(lock);
      const behind = ++clients * 1e9;
      lock.using = (work) => using((hold) => work({ token: hold.token - behind } as typeof hold));
      holdfast.lock = () => lock;
      return holdfast;
    };
    return checkExclusion(fixture);
  });
  expect(finding).toEqual(broken(/^the fencing tokens do not grow/));
});

test('Replicas fails with an eventually consistent replica', () => {
  expect(checkReplication({ kind: 'eventual', regions: ['eu-west-1'] }).kind).toBe('broken');
  expect(checkReplication({ kind: 'unknown', reason: 'AccessDenied' }).kind).toBe('skipped');
});

test('Cleaning up fails if deletions are denied', async () => {
  const table = new CheckedTable(rejects(/"delete"/, 'access-denied'));
  const finding = await table.check((fixture) =>
    checkFences(fixture).then(() => checkCleanup(fixture)),
  );
  expect(finding).toEqual(broken(/^2 rows are left/));
});

test('Transactions passes if all transfers of the crowd cancel each other', async () => {
  const table = new CheckedTable();
  let writes = 0;
  table.network.onEvery(
    { kind: 'reject', reason: 'conflict' },
    (call) => matches(call, /^transactWrite/) && ++writes <= 20,
  );
  expect((await table.check(checkTransactions)).kind).toBe('holds');
});

test('a request that never gets a response is sent again', async () => {
  const table = new CheckedTable();
  let reads = 0;
  const engine = intercept(table.network, async ({ options }, next) => {
    if (++reads === 1) await sleep(table.clock, 1e9, options?.signal);
    return next();
  });
  expect((await table.check(checkAgreement, undefined, engine)).kind).toBe('holds');
});

test.each(['Permissions', 'Requests', 'Transactions', 'Time of the table', 'Throttling'])(
  '%s fails if every request gets a 500',
  async (title) => {
    const table = new CheckedTable();
    table.network.onEvery(SERVER_ERROR);
    expect((await table.check(TABLE_CHECKS[title] as Check)).kind).toBe('broken');
  },
);

test.each<[string, Interceptor, RegExp]>([
  ['Requests', forgets(/"put"/), /^query/],
  ['Exclusion', forgets(/"put".*"n":/), /"put".*"N":"9"/],
  ['Transactions', tearsOneRead(), /^transactWrite.*"N":"3"/],
])('%s keeps a violation that shows once, although a 500 follows', async (title, defect, later) => {
  const table = new CheckedTable(defect);
  const fault = table.network.onNext(SERVER_ERROR, (call) => matches(call, later));
  expect((await table.check(TABLE_CHECKS[title] as Check)).kind).toBe('broken');
  expect(fault.hit).toBe(true);
});

describe('Time of the table, with a tenth of the responses from a clock that is ahead', () => {
  test.each([
    [0, 4, 'holds'],
    [0, 500, 'holds'],
    [700, 40, 'holds'],
    [1_200, 4, 'broken'],
    [1_500, 4, 'broken'],
    [1_500, 250, 'broken'],
    [1_500, 700, 'skipped'],
  ])('by %i ms, at a round trip of %i ms: %s', async (aheadMs, tripMs, kind) => {
    for (let seed = 1; seed <= 10; seed += 1) {
      const table = new CheckedTable();
      const { clock } = table;
      const phaseMs = new SeededRandom(seed).fraction() * 1_000;
      let responses = 0;
      const engine = intercept(table.network, async () => {
        await sleep(clock, tripMs / 2);
        const nowMs = clock.wallMs() + phaseMs + (++responses % 10 === 0 ? aheadMs : 0);
        await sleep(clock, tripMs / 2);
        return { kind: 'missing', dateMs: nowMs - (nowMs % 1_000) };
      });
      expect(await table.check(checkDates, undefined, engine)).toMatchObject({ kind });
    }
  });
});
