import { symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { runProcess } from '../../support/system/processes.ts';
import {
  type Consumer,
  installPackage,
  removeLocalEntryPoint,
  runCompiler,
} from '../package/consumer.ts';
import { RELEASED } from './releases.ts';
import { copyUpgraded } from './upgrade-steps.ts';

const EXAMPLE = 'examples/serverless';
const VITEST = resolve('node_modules/vitest/vitest.mjs');

describe("the example of the latest release, with today's package", () => {
  let consumer: Consumer;
  let shop: string;

  function runTests() {
    const env = { PATH: process.env.PATH, AWS_EC2_METADATA_DISABLED: 'true', NO_COLOR: '1' };
    // The cache would keep the imports that an earlier run has resolved.
    return runProcess(process.execPath, [VITEST, 'run', '--no-fsModuleCache'], { cwd: shop, env });
  }

  beforeAll(async () => {
    consumer = await installPackage();
    copyUpgraded(RELEASED, consumer.folder);
    shop = join(consumer.folder, EXAMPLE);
    // The example's crash test bundles a function.
    const esbuild = 'node_modules/esbuild';
    symlinkSync(resolve(esbuild), join(consumer.folder, esbuild), 'junction');
  });

  afterAll(() => consumer?.remove());

  it('compiles, and passes its own tests', async () => {
    expect(await runCompiler(shop, [])).toEqual([]);
    const { code, stdout, stderr } = await runTests();
    expect(code, stdout + stderr).toBe(0);
    expect(stdout).toMatch(/Tests +(\d+) passed \(\1\)/);
  }, 600_000);

  it('does neither once the package loses an entry point', async () => {
    removeLocalEntryPoint(consumer);
    expect((await runCompiler(shop, [])).join('\n')).toContain(
      "Cannot find module 'holdfast/local'",
    );
    expect((await runTests()).stderr).toContain('"./local" is not exported');
  }, 180_000);
});
