import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { VERSION } from '../../../lib/core/util/copies.ts';
import { describeCheckout } from '../../../tools/cli/commands/diagnostics/checkout.ts';
import { summarize } from '../../../tools/verify-aws/summary.ts';
import { temporaryFolder } from '../../support/system/temporary-folder.ts';

test.each([
  ['Metrics', 'holds', false, /This run suffices for 1\.0$/],
  ['Throttling', 'skipped', false, /This run suffices for 1\.0$/],
  ['Clocks', 'skipped', false, /This run suffices for 1\.0$/],
  ['Large batch', 'skipped', false, /Needed, but not shown: Large batch$/],
  ['Throttling', 'broken', false, /does not suffice for 1\.0\. Failed: Throttling$/],
  ['Metrics', 'skipped', false, /does not suffice for 1\.0\. Needed, but not shown: Metrics$/],
  ['Metrics', 'holds', true, /does not suffice for 1\.0\. It ran on an emulator$/],
] as const)('the summary with %s as %s, emulated: %s', (title, kind, isEmulated, expected) => {
  const results = [{ title, finding: { kind, detail: '' }, tookMs: 0 }];
  expect(summarize(results, { isEmulated })).toMatch(expected);
});

test('a report names the version, the commit, and uncommitted changes', () => {
  const cwd = temporaryFolder();
  const settings = [
    'user.name=test',
    'user.email=test@example.com',
    'commit.gpgsign=false',
  ].flatMap((each) => ['-c', each]);
  const git = (...words: string[]) =>
    `${execFileSync('git', [...settings, ...words], { cwd })}`.trim();
  writeFileSync(join(cwd, 'file'), 'old');
  git('init', '--quiet');
  git('add', 'file');
  git('commit', '--message', 'Begin');
  const clean = `Holdfast ${VERSION}, commit ${git('rev-parse', 'HEAD')}`;
  expect(describeCheckout(cwd)).toBe(clean);
  writeFileSync(join(cwd, 'file'), 'new');
  expect(describeCheckout(cwd)).toBe(`${clean} with uncommitted changes`);
  mkdirSync(join(cwd, 'download'));
  expect(describeCheckout(join(cwd, 'download'))).toBe(`Holdfast ${VERSION}, commit unknown`);
});
