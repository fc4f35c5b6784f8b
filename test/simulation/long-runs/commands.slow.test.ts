/** A command that has checked nothing must fail, whichever count, filter, or time limit is the cause. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { bundle } from '../../../scripts/bundle.mjs';

const { scripts } = JSON.parse(readFileSync('package.json', 'utf8'));
const programs = new Map<string, string>();

// Proofs write their journal and their results below the working directory.
mkdirSync('.build', { recursive: true });
const scratch = mkdtempSync('.build/commands-');
mkdirSync(join(scratch, 'contributing/proof'), { recursive: true });
const PUBLISHED = join(scratch, 'contributing/proof/simulations.json');
afterAll(() => rmSync(scratch, { recursive: true }));

async function run(script: string, ...words: readonly string[]) {
  const entry: string = scripts[script].split(' ').at(-1);
  const options = { output: `commands/${entry}.mjs`, sourcemap: false };
  const program = programs.get(script) ?? (await bundle(entry, options));
  programs.set(script, program);
  const cwd = script.startsWith('proof') ? scratch : '.';
  const { status, stdout, stderr } = spawnSync(process.execPath, [program, ...words], {
    cwd,
    encoding: 'utf8',
    timeout: 60_000,
  });
  return { status, output: stdout + stderr };
}

test('the proof fails and publishes nothing while a planned part is empty', async () => {
  const small = ['--scale=0.00001', '--processes=1', '--part=explore latch'];
  expect(await run('proof', ...small)).toMatchObject({ status: 0 });

  const published = readFileSync(PUBLISHED, 'utf8');
  const { status, output } = await run(
    'proof',
    ...small,
    '--part=explore names',
    '--resume',
    '--minutes=0',
  );
  expect(status).toBe(1);
  expect(output).toMatch(/explore names .* '0 of 0' +│ 0 +│ [1-9]/);
  expect(output).toContain('Nothing was checked in: explore names\n');
  expect(readFileSync(PUBLISHED, 'utf8')).toBe(published);
});

test('the proof replaces the total of what has run, and keeps the other totals', async () => {
  const small = ['--scale=0.00001', '--processes=1'];
  const read = () => JSON.parse(readFileSync(PUBLISHED, 'utf8'));
  await run('proof', ...small, '--part=explore latch');
  const latch = read()['explore latch'];
  expect(latch.commands).toEqual([`npm run proof -- ${small.join(' ')} '--part=explore latch'`]);

  // The second run replaces the first, and isn't added to it.
  for (const seed of [1, 2]) {
    const words = [...small, '--part=simulate lock', `--first-seed=${seed}`];
    expect(await run('proof', ...words)).toMatchObject({ status: 0 });
  }
  expect(read()).toMatchObject({
    'explore latch': latch,
    'simulate lock': { commands: [expect.stringContaining('seed=2')], counts: { seeds: 1 } },
  });
});

test.each([
  ['proof', ['--part=explore latch', '--part=typo', '--minutes=0'], "no part 'typo'"],
  ['proof:holds', ['--executions=0'], '--executions takes'],
  ['proof:holds', ['--world=typo'], '--world matches none'],
  ['proof:processes', ['--kills=0', '--stops=0'], '--kills or --stops'],
  ['sim', ['--seed=typo'], '--seed takes'],
  ['sweep:stack', ['--scenarios=garbage', '--runs=typo'], 'No run matches'],
  ['docs:programs', ['LICENSE'], 'LICENSE has no programs'],
])('npm run %s fails with %j', async (script, words, complaint) => {
  const { status, output } = await run(script, ...words);
  expect(output).toContain(complaint);
  expect(status).toBeGreaterThan(0);
});
