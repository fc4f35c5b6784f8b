import { readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import { build } from 'esbuild';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { runProcess } from '../../support/system/processes.ts';
import { type Consumer, installPackage } from './consumer.ts';
import { codeBlocks } from './markdown.ts';

const [, section = ''] = readFileSync('docs/start/testing.md', 'utf8').split('## Crash a handler');
const [test = '', wrong = '', commands = '', report = '', repaired = ''] = codeBlocks(section).map(
  ({ code }) => code,
);
let consumer: Consumer;

beforeAll(async () => {
  consumer = await installPackage();
  writeFileSync(join(consumer.folder, 'credit.test.mjs'), test);
}, 120_000);
afterAll(() => consumer?.remove());

function follow(handler: string, script = commands) {
  writeFileSync(join(consumer.folder, 'credit.ts'), handler);
  const PATH = `${resolve('node_modules/.bin')}${delimiter}${process.env.PATH}`;
  const options = { cwd: consumer.folder, env: { ...process.env, PATH } };
  return runProcess('sh', ['-ec', script.replace('npx ', '')], options);
}

/** Leaves out Holdfast's own requests, which a slow machine can repeat, and where lines break. */
const storyOf = (text: string) => text.replace(/^ *[AB] {2}Holdfast .*/gm, '').replace(/\s+/g, ' ');

describe('the guide to crash tests', () => {
  it('has handlers that compile', async () => {
    const files = { 'wrong.ts': wrong, 'repaired.ts': repaired };
    expect(await consumer.compile(files, ['--skipLibCheck'])).toEqual([]);
  });

  it('shows the real report of its wrong handler', async () => {
    const { code, stdout } = await follow(wrong);
    expect(code).toBe(1);
    expect(storyOf(stdout)).toContain(storyOf(report));
  });

  it('has a repair that passes, even if a bundler rewrites the test and the library', async () => {
    await build({
      entryPoints: [join(consumer.folder, 'credit.test.mjs')],
      outfile: join(consumer.folder, 'credit.test.cjs'),
      // These options make each function call the bundler's helpers.
      ...{ bundle: true, minify: true, keepNames: true, supported: { 'async-await': false } },
      platform: 'node',
      external: ['@aws-sdk/*'],
      logLevel: 'error',
    });
    const { stdout } = await follow(repaired, commands.replace('.mjs', '.cjs'));
    expect(stdout).toMatch(/pass 1\n/);
    expect(stdout).not.toContain('HOLDFAST_');
  });
});
