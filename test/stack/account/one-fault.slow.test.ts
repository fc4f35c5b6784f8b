/** Fails each request of each check in turn. No verdict may change. */
import { describe, expect, test } from 'vitest';
import type { Interceptor, ScriptedFault } from '../../../lib/testing/index.ts';
import type { Finding } from '../../../tools/admin/verify/finding.ts';
import { checkFences } from '../../../tools/admin/verify/guarantees.ts';
import { checkCleanup, TABLE_CHECKS } from '../../../tools/admin/verify/verify.ts';
import { PROBES } from '../../../tools/verify-aws/app/probes.ts';
import { afterOutage, type Check, CheckedTable, rejects } from './checked-table.ts';
import { checkClaimsOn } from './deployments.ts';

const FAULTS: Readonly<Record<string, ScriptedFault>> = {
  'a 500 before the effect': { kind: 'reject', reason: 'unavailable' },
  'a 500 after the effect': { kind: 'error-after' },
  'a lost request': { kind: 'drop' },
  'a lost response': { kind: 'lose-answer' },
  // The connection breaks after 10 s, so the request arrives just after its repetition.
  'a late request': { kind: 'delay', byMs: 10_200, losesAnswer: true },
  throttling: { kind: 'reject', reason: 'throttled' },
};
const CHECKS: Readonly<Record<string, Check>> = {
  ...TABLE_CHECKS,
  'Cleaning up': (fixture) => checkFences(fixture).then(() => checkCleanup(fixture)),
};

describe.each(Object.entries(FAULTS))('%s', (name, fault) => {
  async function sweep(
    run: (table: CheckedTable) => Promise<Finding>,
    kind: Finding['kind'],
    defect?: Interceptor,
  ): Promise<void> {
    const healthy = new CheckedTable(defect);
    await run(healthy);
    for (let request = 1; request <= healthy.requests; request += 1) {
      const table = new CheckedTable(defect);
      const line = table.failAt(request, fault);
      const finding = await run(table);
      expect([finding.kind, line.hit], `request ${request}: ${finding.detail}`).toEqual([
        kind,
        true,
      ]);
    }
  }

  test.each(Object.entries(CHECKS).filter(([title]) => title !== 'Replicas'))(
    'changes no verdict of %s',
    async (title, check) => {
      const isUnshown = title === 'Throttling' && name !== 'throttling';
      await sweep((table) => table.check(check), isUnshown ? 'skipped' : 'holds');
    },
  );

  test.each(['Permissions', 'Requests', 'Transactions', 'One-item transactions'])(
    'changes no verdict of %s on a table without transactions',
    (title) =>
      sweep(
        (table) => table.check(CHECKS[title] as Check, { kind: 'unknown', reason: 'denied' }),
        title === 'Transactions' ? 'skipped' : 'holds',
        rejects(/^transact/, 'invalid-request'),
      ),
  );

  test('changes no verdict of Claims in Lambda', () => sweep(checkClaimsOn, 'holds'));

  test.each(Object.entries(PROBES))('changes no verdict of %s in Lambda', (_, probe) =>
    sweep((table) => table.probe(probe), 'holds', rejects(/"other#/, 'access-denied')),
  );
});

describe.each<ScriptedFault>([
  { kind: 'drop' },
  { kind: 'lose-answer' },
  { kind: 'reject', reason: 'unavailable' },
])('an outage with %j', (fault) => {
  test.each(Object.entries(CHECKS))('does not fail %s on a sound table', async (_, check) => {
    for (const outageMs of [16_000, 60_000]) {
      for (let request = 1; request <= 15; request += 1) {
        const table = new CheckedTable();
        let endMs: number | undefined;
        table.network.onEvery(fault, () => {
          if (table.requests < request) return false;
          endMs ??= table.clock.monotonicMs() + outageMs;
          return table.clock.monotonicMs() < endMs;
        });
        const { kind, detail } = afterOutage(await table.check(check));
        expect(kind, `${outageMs} ms from request ${request}: ${detail}`).not.toBe('broken');
      }
    }
  });
});
