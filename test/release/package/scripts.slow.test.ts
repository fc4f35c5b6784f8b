import { spawnSync } from 'node:child_process';
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { temporaryFolder } from '../../support/system/temporary-folder.ts';

let folder: string;

beforeEach(() => {
  folder = temporaryFolder();
});

/** Runs one of our scripts in a repository of its own. */
function runScript(script: string, files: Record<string, string>, variables = {}, argument = '') {
  cpSync(script, join(folder, script));
  for (const [path, text] of Object.entries(files)) writeFileSync(join(folder, path), text);
  const env = { ...process.env, ...variables };
  const { status, stdout, stderr } = spawnSync(process.execPath, [script, argument], {
    cwd: folder,
    env,
    encoding: 'utf8',
  });
  return { status, output: stdout + stderr };
}

describe('the release guard', () => {
  const ADDRESS = { repository: 'https://example.com/holdfast' };
  const DESCRIBED = '# Changelog\n\n## Unreleased\n\n## 1.2.0 (2026-01-01)\n\n- a\n';

  function releasing(changelog: string, event: string, address: object = ADDRESS) {
    // Before `npm version`, only the environment has the new number.
    const [version, newVersion] = event === 'preversion' ? ['1.2.0-rc.1', '1.2.0'] : ['1.2.0'];
    const manifest = { version, ...address };
    const files = { 'CHANGELOG.md': changelog, 'package.json': JSON.stringify(manifest) };
    const variables = { npm_lifecycle_event: event, npm_new_version: newVersion };
    return runScript('scripts/check-release.mjs', files, variables);
  }

  it.each(['preversion', 'prepublishOnly'])('refuses pending notes before %s', (event) => {
    const changelog =
      '# Changelog\n\n## Unreleased\n\n- **fix**: a\n\n## 1.2.0 (2026-01-01)\n\n- b\n';
    expect(releasing(changelog, event)).toEqual({
      status: 1,
      output: expect.stringContaining('notes under "Unreleased"'),
    });
  });

  it.each([
    ['preversion', 'Unreleased'],
    ['preversion', '1.2.0 (2026-01-02)'],
    ['prepublishOnly', 'Unreleased'],
  ])('refuses a version without notes before %s, with an empty section %s', (event, heading) => {
    const changelog = `# Changelog\n\n## ${heading}\n\n## 1.2.0-rc.1 (2026-01-01)\n\n- a\n`;
    expect(releasing(changelog, event)).toEqual({
      status: 1,
      output: expect.stringContaining('says nothing about 1.2.0:'),
    });
  });

  it.each(['preversion', 'prepublishOnly'])('lets a described version pass %s', (event) => {
    expect(releasing(DESCRIBED, event)).toEqual({ status: 0, output: '' });
  });

  it('lets the version rise before the repository has an address', () => {
    expect(releasing(DESCRIBED, 'preversion', {})).toEqual({ status: 0, output: '' });
  });

  it('refuses to publish before the repository has an address', () => {
    expect(releasing(DESCRIBED, 'prepublishOnly', {})).toEqual({
      status: 1,
      output: expect.stringContaining('add "repository"'),
    });
  });
});

describe('the counts of a build', () => {
  function counting(report: object) {
    const files = { 'report.json': JSON.stringify({ testResults: [], ...report }) };
    return runScript('.ci/report-counts.mjs', files, {}, 'report.json');
  }

  it('end with passed and failed tests', () => {
    const report = { success: true, numPassedTests: 7, numFailedTests: 0 };
    expect(counting(report)).toEqual({ status: 0, output: '7 passed, 0 failed\n' });
  });

  it.each([
    ['a test failed', { success: false, numPassedTests: 7, numFailedTests: 1 }],
    ['a file did not load', { success: false, numPassedTests: 7, numFailedTests: 0 }],
    ['no test ran', { success: true, numPassedTests: 0, numFailedTests: 0 }],
  ])('fail the build when %s', (_, report) => {
    expect(counting(report).status).toBe(1);
  });

  it('fail the build when there is no report', () => {
    expect(runScript('.ci/report-counts.mjs', {}, {}, 'report.json')).toEqual({
      status: 1,
      output: expect.stringMatching(/no tests ran\.\n0 passed, 0 failed\n$/),
    });
  });
});
