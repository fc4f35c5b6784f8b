import { expect, test } from 'vitest';
import { config } from '../../../../../lib/config/index.ts';
import { Holdfast } from '../../../../../lib/index.ts';
import { MemoryEngine } from '../../../../../lib/testing/index.ts';
import { runWords } from '../../../../support/system/command-line.ts';

async function update(...options: string[]) {
  const engine = new MemoryEngine();
  await using holdfast = new Holdfast({ engine });
  const limits = config(holdfast, 'limits');
  await limits.publish({ payouts: true });
  const words = ['config', 'update', 'limits', 'payouts=false', ...options];
  const { exitCode, stderr } = await runWords(words, {
    open: async () => new Holdfast({ engine }),
  });
  return { exitCode, stderr, notes: (await limits.history()).map(({ note }) => note) };
}

test.each([
  ['--note', '--dry-run', '--note=--dry-run'],
  ['--note', '--expect=0', '--note=--expect'],
  ['--note', '--json', '--note=--json'],
  ['-s', '--dry-run', '--namespace=--dry-run'],
])('%s %s, as an empty variable leaves it, changes nothing', async (first, second, advice) => {
  expect(await update(first, second)).toEqual({
    exitCode: 2,
    stderr: expect.stringContaining(advice),
    notes: [undefined],
  });
});

test.each([
  [['--note', '-5% for all'], '-5% for all'],
  [['--note=--dry-run'], '--dry-run'],
  [['--note', '--dry-run was fine'], '--dry-run was fine'],
])('%j stores its note', async (options, note) => {
  expect(await update(...options)).toMatchObject({ exitCode: 0, notes: [note, undefined] });
});
