import { afterAll, beforeAll, expect, test } from 'vitest';
import { group } from '../../../../../../lib/group/index.ts';
import type { Holdfast } from '../../../../../../lib/index.ts';
import { localHoldfast } from '../../../../../../lib/local/index.ts';
import { leader, members } from '../../../../../../tools/cli/commands/discovery/discovery.ts';
import { next } from '../../../../../../tools/cli/commands/sequence/sequence.ts';

let holdfast: Holdfast;

beforeAll(async () => {
  holdfast = await localHoldfast();
});
afterAll(() => holdfast.close());

test('leader shows the current leader, or that nobody leads', async () => {
  expect(await leader(holdfast, 'indexer')).toMatchObject({ data: null, exitCode: 1 });
  const leadership = await holdfast.election('indexer').campaign('10.0.0.7:8080');
  const { text, exitCode } = await leader(holdfast, 'indexer');
  expect(text).toMatch(new RegExp(`^TERM .*\n${leadership.term} .* 10.0.0.7:8080$`));
  expect(exitCode).toBeUndefined();
  await leadership.resign();
});

test('group lists members, and sequence next takes a number', async () => {
  await using _ = await group(holdfast, 'resizers').join({ id: 'a', zone: 'eu-1' });
  expect((await members(holdfast, 'resizers')).text).toMatch(/\nactive +- +eu-1 +1 +\S+ +a$/);
  const numbers = [await next(holdfast, 'invoices'), await next(holdfast, 'invoices')];
  expect(numbers).toEqual([1, 2].map((data) => ({ data, text: `${data}` })));
});
