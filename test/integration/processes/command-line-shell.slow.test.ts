import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { config } from '../../../lib/config/index.ts';
import { Holdfast } from '../../../lib/index.ts';
import { type LocalTable, startLocalTable } from '../../../lib/local/index.ts';
import { bundle } from '../../../scripts/bundle.mjs';
import { type ProcessResult, runProcess } from '../../support/system/processes.ts';

let program: string;
let home: string;
let local: LocalTable;
let holdfast: Holdfast;

beforeAll(async () => {
  program = await bundle('tools/cli/main.ts');
  home = mkdtempSync(join(tmpdir(), 'holdfast-shell-'));
  local = await startLocalTable();
  holdfast = new Holdfast({ table: 'coordination', clientConfig: local.clientConfig });
  await holdfast.createTable();
  await config(holdfast, 'limits').publish(1);
  await config(holdfast, 'limits').publish(2);
  return async () => {
    await holdfast.close();
    await local.stop();
    rmSync(home, { recursive: true });
  };
});

/** Runs a line in bash, where `holdfast` is the command line on the local table. */
function shell(line: string): Promise<ProcessResult> {
  const env = {
    PATH: process.env.PATH,
    HOME: home,
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_ENDPOINT_URL_DYNAMODB: local.endpoint,
    AWS_DEFAULT_REGION: 'local',
    AWS_ACCESS_KEY_ID: 'local',
    AWS_SECRET_ACCESS_KEY: 'local',
  };
  const script = `holdfast() { "${process.execPath}" "${program}" "$@"; }; ${line}`;
  return runProcess('bash', ['--norc', '-o', 'pipefail', '-c', script], { env, cwd: home });
}

describe('holdfast in a shell', { timeout: 60_000 }, () => {
  it('runs nothing if a flag could be meant for the command', async () => {
    expect(await shell('holdfast lock deploy echo -s prod')).toEqual({
      code: 2,
      stdout: '',
      stderr: expect.stringContaining('holdfast lock deploy -- echo -s prod'),
    });
  });

  it.each([
    ["lock unfit -- ''", 127, "the command's name is empty"],
    ["elect unfit -- ''", 127, "the command's name is empty"],
    ['lock unfit -- /dev/null/job', 126, 'not a directory'],
    [`lock unfit -- ./$(printf 'x%.0s' {1..300})`, 126, 'name too long'],
    ['lock unfit -- ./absent', 127, 'no such file'],
    ['lock unfit -- /dev/null', 126, 'permission denied'],
  ])('`%s` says in one line why nothing can run, and holds nothing', async (words, code, why) => {
    const stderr = expect.stringMatching(new RegExp(`^holdfast: .*${why}.*\n$`));
    expect(await shell(`holdfast ${words}`)).toEqual({ code, stdout: '', stderr });
    expect((await holdfast.lock('unfit').explain()).holders).toEqual([]);
    expect((await holdfast.election('unfit').explain()).holders).toEqual([]);
  });

  it('waits for a slow pipe, and records the user', async () => {
    const first = '{ sleep 1; holdfast config get limits --version 1; }';
    expect(await shell(`${first} | HOLDFAST_USER=ada holdfast config set copy -`)).toMatchObject({
      code: 0,
    });
    expect(await config(holdfast, 'copy').history()).toMatchObject([
      { value: 1, by: expect.stringMatching(/^ada@/) },
    ]);
  });

  it('refuses endless input', async () => {
    expect((await shell('yes | holdfast config set endless')).stderr).toContain('larger than 4 MB');
  });

  it.each([
    ['--help', 0],
    ['config ls --watch', 0],
    ['config watch limits', 0],
    ['show lock free', 1],
  ])('`%s` ends quietly with its own exit code when its reader is gone', async (words, code) => {
    expect(await shell(`holdfast ${words} | true`)).toEqual({ code, stdout: '', stderr: '' });
  });

  it('takes the options of the AWS CLI, and does not pass them to the command', async () => {
    writeFileSync(join(home, 'keys'), '[ops]\naws_access_key_id=OPS\naws_secret_access_key=x\n');
    const variables = 'AWS_SHARED_CREDENTIALS_FILE=keys AWS_ENDPOINT_URL_DYNAMODB=overridden';
    const flags = `--profile ops --region eu-west-3 --endpoint-url ${local.endpoint}`;
    const command = `${variables} holdfast ${flags}`;
    const doctor = await shell(`${command} doctor`);
    expect(doctor).toMatchObject({ code: 0, stdout: expect.stringMatching(/eu-west-3.*OPS/s) });
    expect(doctor.stdout).not.toContain('table create');
    const { stdout } = await shell(`${command} lock --timeout 5m a -- env`);
    expect(stdout).toContain('AWS_ACCESS_KEY_ID=local');
    expect(stdout).not.toMatch(/AWS_PROFILE|eu-west-3/);
  });
});
