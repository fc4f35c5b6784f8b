import { expect, expectTypeOf, test } from 'vitest';
import { z } from 'zod';
import { config, type Unchecked } from '../../../lib/config/index.ts';
import type { Value } from '../../../lib/core/table/value.ts';
import { Stage } from '../../support/stage/stage.ts';

const fallback = { uploads: 10, payouts: { centsMax: 500 } };

test('without a schema, a setting that the document lacks is undefined, as its type says', async () => {
  const stage = new Stage();
  const { holdfast } = stage.process('web');
  await stage.run(config(holdfast, 'limits').publish({ payouts: {} }));
  const limits = config(holdfast, 'limits', { fallback });
  const { value } = await stage.run(limits.get());
  expect([value.uploads, value.payouts?.centsMax]).toEqual([undefined, undefined]);
  expectTypeOf(value).toEqualTypeOf<{ uploads?: number; payouts?: { centsMax?: number } }>();
  expectTypeOf(limits.publish).parameter(0).toEqualTypeOf<typeof fallback>();
  const checked = config(holdfast, 'limits', { schema: z.object({ uploads: z.number() }) });
  expectTypeOf<typeof checked.current>().toEqualTypeOf<{ uploads: number }>();
});

// The compiler checks these.
expectTypeOf<Unchecked<unknown>>().toBeUnknown();
expectTypeOf<Unchecked<boolean | null>>().toEqualTypeOf<boolean | null>();
expectTypeOf<Unchecked<readonly string[]>>().toEqualTypeOf<readonly string[]>();
expectTypeOf<Unchecked<[string, { max: number }]>>().toEqualTypeOf<[string, { max?: number }]>();
expectTypeOf<Unchecked<{ max: number }[]>>().toEqualTypeOf<{ max?: number }[]>();
expectTypeOf<Unchecked<Record<string, string>>>().toEqualTypeOf<Record<string, string>>();
expectTypeOf<Unchecked<Value>>().toExtend<Value>();
