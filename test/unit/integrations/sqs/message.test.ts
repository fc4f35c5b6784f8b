import type { SQSEvent, SQSRecord } from 'aws-lambda';
import { describe, expect, expectTypeOf, test } from 'vitest';
import { z } from 'zod';
import { once } from '../../../../lib/api/once.ts';
import type { SqsEvent, SqsRecord } from '../../../../lib/integrations/sqs/index.ts';
import { sqsEvent } from '../../../../lib/testing/index.ts';
import { transactions } from '../../../../lib/transaction/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { type Parcel, STANDARD, setUp, standard, WAYS } from './set-up.ts';

describe.each(WAYS)('the id of a message in %s', (way) => {
  guarantee(
    'makes its copies take effect once, also in another function, and refuses another body',
    { without: { 'sqs-key-from-message-id': 'isOnce', 'sqs-body-not-compared': 'isCompared' } },
    async (library) => {
      const { deployList, effects } = setUp(library);
      await deployList(way).deliver(standard([{ id: '7', cents: 1 }]));
      const copy = await deployList(way).deliver(standard([{ cents: 1, id: '7' }]));
      expect(copy.failed).toEqual([]);
      const other = await deployList(way).deliver(standard([{ id: '7', cents: 2 }]));
      return { isOnce: `${effects()}` === '7', isCompared: other.failed.length === 1 };
    },
  );

  guarantee('is required', { without: 'sqs-missing-id-accepted' }, async (library) => {
    const { failed } = await setUp(library)
      .deployList(way)
      .deliver(standard([{}, {}, '7']));
    return `${failed}` === '0,1';
  });

  test.each([null, '', ' ', {}, true, 1.5, 2 ** 53, 'acme/undefined', '[object Object]'])(
    'is not %j',
    async (id) => {
      const { deployList, log } = setUp();
      expect((await deployList(way).deliver(standard([{ id }, { id: 0 }]))).failed).toEqual([0]);
      expect(log).toEqual([expect.stringContaining('message-invalid')]);
    },
  );

  test('comes from the attribute by default', async () => {
    const { deployList, effects } = setUp();
    const { deliver } = deployList(way, undefined, { id: undefined });
    await deliver(standard(['a', 'a', 'a'], { id: (_, index) => Math.min(index, 1) }));
    expect(effects()).toEqual(['a', 'a']);
    expect((await deliver(standard(['b']))).failed).toEqual([0]);
  });

  test('has the key and the fingerprint of a loop with once or transact', async () => {
    const { table, deployList, effects } = setUp();
    const { holdfast } = table.process('loop');
    const [key, fingerprint] = ['ship/7', { id: '7' }];
    const db = transactions(holdfast, { tables: {} });
    await table.clock.run<unknown>(
      way === 'consumeOnce'
        ? once(holdfast, key, () => {}, { fingerprint, ignoreResult: true })
        : db.transact(() => {}, { key, fingerprint }),
    );
    expect((await deployList(way).deliver(standard(['7']))).failed).toEqual([]);
    expect(effects()).toEqual([]);
  });
});

describe.each(WAYS)('the body of a message in %s', (way) => {
  const schema = z.object({ id: z.string().trim() });

  test('reaches the work as the output of the schema, or fails alone', async () => {
    const { deployList, effects, log } = setUp();
    const { deliver } = deployList(way, undefined, { schema });
    expect((await deliver(standard([{ id: 6 }, ' 7 ']))).failed).toEqual([0]);
    expect([effects(), log]).toEqual([['7'], [expect.stringContaining('the schema: id: ')]]);
  });

  test('is the same after a new default in the schema, or within its fingerprint', async () => {
    const { deployList, effects } = setUp();
    await deployList(way, undefined, { schema }).deliver(standard(['7']));
    const extended = schema.extend({ cents: z.number().default(0) });
    const next = deployList(way, undefined, { schema: extended });
    expect((await next.deliver(standard(['7']))).failed).toEqual([]);
    const partial = deployList(way, undefined, { fingerprint: ({ id }) => id });
    const copies = standard([1, 2].map((cents) => ({ id: '8', cents })));
    expect([(await partial.deliver(copies)).failed, effects()]).toEqual([[], ['7', '8']]);
  });

  test('is unwrapped by parse, and stays out of the log if it cannot be read', async () => {
    const { deployList, effects, log } = setUp();
    const parse = (body: string): Parcel => JSON.parse(body).detail;
    const bodies = [...[1, 2].map((time) => ({ time, detail: { id: '7' } })), 'hunter2', {}];
    const event = sqsEvent(bodies, { queue: STANDARD });
    expect((await deployList(way, undefined, { parse }).deliver(event)).failed).toEqual([2, 3]);
    expect(effects()).toEqual(['7']);
    expect(log.join()).not.toContain('hunter2');
  });
});

test("a callback's record fits the types of aws-lambda, and a test's event may be partial", () => {
  expectTypeOf<SqsRecord>().toExtend<SQSRecord>();
  expectTypeOf<SQSEvent>().toExtend<SqsEvent>();
  expectTypeOf<{ Records: { messageId: string; body: string }[] }>().toExtend<SqsEvent>();
});
