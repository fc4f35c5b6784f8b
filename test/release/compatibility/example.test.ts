import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { runProcess } from '../../support/processes.ts';
import { type Consumer, installPackage } from '../package/consumer.ts';
import { EARLIER } from './releases.ts';

const EXAMPLE = 'examples/serverless';
const TSC = resolve('node_modules/typescript/bin/tsc');
const VITEST = resolve('node_modules/vitest/vitest.mjs');

const WITH_EXAMPLE = EARLIER.filter(([, released]) => existsSync(join(released, EXAMPLE)));

describe.each(WITH_EXAMPLE)("the example of %s, with today's package", (_, released) => {
  let consumer: Consumer;

  /** Runs a tool in the example's folder, as its `npm test` does. */
  function run(...args: string[]) {
    const env = { PATH: process.env.PATH, AWS_EC2_METADATA_DISABLED: 'true', NO_COLOR: '1' };
    return runProcess(process.execPath, args, { cwd: join(consumer.folder, 'shop'), env });
  }

  beforeAll(async () => {
    consumer = await installPackage();
    cpSync(join(released, EXAMPLE), join(consumer.folder, 'shop'), { recursive: true });
  });

  afterAll(() => consumer?.remove());

  it('compiles, and passes its own tests', async () => {
    expect(await run(TSC)).toMatchObject({ code: 0, stdout: '' });
    const { code, stdout, stderr } = await run(VITEST, 'run');
    expect(code, stdout + stderr).toBe(0);
    expect(stdout).toMatch(/Tests +(\d+) passed \(\1\)/);
  }, 180_000);

  it('does neither once the package loses an entry point', async () => {
    const path = join(consumer.packageFolder, 'package.json');
    writeFileSync(path, readFileSync(path, 'utf8').replace('"./local"', '"./other"'));
    expect((await run(TSC)).stdout).toContain("Cannot find module 'holdfast/local'");
    expect((await run(VITEST, 'run')).stderr).toContain('"./local" is not exported');
  }, 180_000);
});
