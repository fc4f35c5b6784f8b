import { expect, test } from 'vitest';
import { localHoldfast } from '../../../../../../lib/local/index.ts';
import { advance, next } from '../../../../../../tools/cli/commands/sequence/sequence.ts';
import { contextOf } from '../../../../../support/system/command-line.ts';

test('sequence advance moves one sequence or all forward, and none back', async () => {
  await using holdfast = await localHoldfast();
  await next(holdfast, 'tickets');
  await advance(contextOf(holdfast), 'invoices', { to: 500 });
  const { text } = await advance(contextOf(holdfast), 'invoices', { to: 7 });
  expect(text).toBe('invoices: the next number is 500 (unchanged)');
  await advance(contextOf(holdfast), undefined, { all: true, by: 1_000 });
  expect((await next(holdfast, 'invoices')).data).toBe(1_500);
  expect((await next(holdfast, 'tickets')).data).toBe(1_002);
  await expect(advance(contextOf(holdfast), undefined, { by: 1 })).rejects.toThrow('or --all');
  await expect(advance(contextOf(holdfast), 'tickets', {})).rejects.toThrow('--to or --by');
});
