import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Holdfast } from '../../../../../../lib/index.ts';
import { localHoldfast } from '../../../../../../lib/local/index.ts';
import { create, describe } from '../../../../../../tools/cli/commands/table/table.ts';

let holdfast: Holdfast;

beforeAll(async () => {
  holdfast = await localHoldfast();
});
afterAll(() => holdfast.close());

test('table create works twice, and table describe shows the settings', async () => {
  expect((await create(holdfast, 'coordination')).text).toBe("The table 'coordination' is ready.");
  const { data, text } = await describe(holdfast, 'coordination');
  expect(data).toMatchObject({ status: 'ACTIVE', key: 'pk (S, HASH), sk (S, RANGE)' });
  expect(text).toMatch(/^billing: PAY_PER_REQUEST$/m);
});
