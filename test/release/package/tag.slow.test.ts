/** Runs the workflow's check of a tag in clones of a scratch repository. */

import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { devNull } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { beforeEach, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { temporaryFolder } from '../../support/system/temporary-folder.ts';

const SCRIPT = 'scripts/check-tag.mjs';
/** The user's own settings could sign commits, and a hook's variables name another repository. */
const ENVIRONMENT = {
  PATH: process.env.PATH,
  GIT_CONFIG_GLOBAL: devNull,
  GIT_CONFIG_NOSYSTEM: 'true',
};

const { jobs } = parse(readFileSync('.github/workflows/build.yml', 'utf8'));
const [checkout, , check] = jobs.tag.steps;

let folder: string;
let origin: string;

beforeEach(() => {
  folder = temporaryFolder();
  origin = join(folder, 'origin');
  cpSync(SCRIPT, join(origin, SCRIPT));
  git('init', '--initial-branch=main');
  commitVersion('0.0.1');
});

function git(...words: readonly string[]): void {
  const author = ['-c', 'user.name=Tag check', '-c', 'user.email=tag-check@example.com'];
  execFileSync('git', [...author, ...words], { cwd: origin, env: ENVIRONMENT, stdio: 'pipe' });
}

function commitVersion(version: string): void {
  writeFileSync(join(origin, 'package.json'), JSON.stringify({ version }));
  git('add', '.');
  git('commit', '--message', version);
}

function tagVersion(version: string, tag = `v${version}`): void {
  commitVersion(version);
  git('tag', '--message', tag, tag);
}

/** Clones the tag, with all history unless the options say otherwise, and runs the step. */
function runCheck(tag: string, cloneOptions: readonly string[] = []) {
  const cwd = join(folder, 'clone');
  git('clone', ...cloneOptions, '--branch', tag, pathToFileURL(origin).href, cwd);
  const GITHUB_OUTPUT = join(folder, 'output');
  writeFileSync(GITHUB_OUTPUT, '');
  const env = { ...ENVIRONMENT, GITHUB_OUTPUT, GITHUB_REF_NAME: tag };
  const words = ['--norc', '-ec', check.run];
  const { status, stderr } = spawnSync('bash', words, { cwd, env, encoding: 'utf8' });
  return { status, stderr, output: readFileSync(GITHUB_OUTPUT, 'utf8') };
}

function refusal(reason: string) {
  return { status: 1, stderr: expect.stringContaining(reason), output: '' };
}

describe('the check of a tag', () => {
  it.each([
    ['1.0.0', 'latest'],
    ['1.0.0-rc.16', 'next'],
  ])('gives version %s the channel %s', (version, channel) => {
    tagVersion(version);
    expect(runCheck(`v${version}`)).toEqual({
      status: 0,
      stderr: '',
      output: `channel=${channel}\n`,
    });
  });

  it('accepts a commit that main has moved past', () => {
    tagVersion('1.0.0');
    commitVersion('1.1.0-rc.1');
    expect(runCheck('v1.0.0')).toMatchObject({ status: 0, output: 'channel=latest\n' });
  });

  it.each([
    ['v1.0.0', '1.0.0-rc.16'],
    ['v1.0.0-rc.16', '1.0.0'],
    ['v1.0.0-rc.1', '1.0.0-rc.16'],
    ['1.0.0', '1.0.0'],
  ])('refuses the tag %s on version %s', (tag, version) => {
    tagVersion(version, tag);
    expect(runCheck(tag)).toEqual(refusal(`The tag '${tag}' is not v${version},`));
  });

  it('refuses a commit that is only on another branch', () => {
    git('switch', '--create', 'feature');
    tagVersion('1.0.0');
    expect(runCheck('v1.0.0')).toEqual(refusal('The commit of v1.0.0 is not on main.'));
  });

  it('takes no tag for the branch', () => {
    git('switch', '--create', 'feature');
    tagVersion('1.0.0');
    git('tag', 'origin/main');
    expect(runCheck('v1.0.0')).toEqual(refusal('is not on main.'));
  });

  it.each([
    ['lacks main', ['--single-branch']],
    ['is shallow', ['--depth=1', '--no-single-branch']],
  ])('asks for the history in a clone that %s', (_, cloneOptions) => {
    tagVersion('1.0.0');
    commitVersion('1.1.0-rc.1');
    expect(runCheck('v1.0.0', cloneOptions)).toEqual(refusal('Fetch the whole history'));
  });

  it('gets the whole history from the workflow, and decides whether and where it publishes', () => {
    expect(checkout.with['fetch-depth']).toBe(0);
    expect(jobs.tag.if).toBe(jobs.publish.if);
    expect(jobs.tag.outputs.channel).toContain(`steps.${check.id}.outputs.channel`);
    expect(jobs.publish.needs).toContain('tag');
    expect(jobs.publish.steps.at(-1)).toEqual({
      run: expect.stringMatching(/^npm publish .*--tag "\$CHANNEL"/),
      env: { CHANNEL: expect.stringContaining('needs.tag.outputs.channel') },
    });
  });
});
