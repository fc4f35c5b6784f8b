import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import * as fc from 'fast-check';
import { beforeAll, describe, expect, test } from 'vitest';
import type { Attribute, Attributes } from '../../../lib/core/table/attribute.ts';
import { DynamoEngine } from '../../../lib/core/table/dynamo/engine.ts';
import type { Engine } from '../../../lib/core/table/engine.ts';
import { ENGINES, freshKey, TABLE, useEngine } from './engines.ts';

/**
 * The library sends requests through the SDK's client or directly. Both ways must write the same
 * items and return the same responses.
 */
describe.each(ENGINES.filter(({ name }) => name !== 'memory'))('both ways to $name', (engine) => {
  const running = useEngine(engine);
  let ways: readonly [sdk: Engine, direct: Engine];
  /** Number of requests for each way. Only the SDK sends a hash of the body. */
  const sent = { sdk: 0, direct: 0 };

  beforeAll(async () => {
    if (engine.unavailable !== undefined) return;
    const open = () => {
      const client = new DynamoDBClient(running().client ?? {});
      const { requestHandler } = client.config;
      const handle = requestHandler.handle.bind(requestHandler);
      requestHandler.handle = (request, options) => {
        sent['x-amz-content-sha256' in request.headers ? 'sdk' : 'direct'] += 1;
        return handle(request, options);
      };
      return client;
    };
    const traced = open();
    traced.middlewareStack.add((next) => next, { step: 'initialize' });
    ways = [new DynamoEngine({ client: traced }), new DynamoEngine({ client: open() })];
    for (const way of ways) await way.get({ table: TABLE, key: keyOf(), consistent: true });
  });

  test.beforeEach((context) => {
    if (engine.unavailable !== undefined) context.skip(engine.unavailable);
  });

  async function same(call: (way: Engine) => Promise<object>): Promise<object> {
    const [bySdk, directly] = [comparable(await call(ways[0])), comparable(await call(ways[1]))];
    expect(directly).toEqual(bySdk);
    return bySdk;
  }

  test('write, refuse and read random items alike', async () => {
    let applied = 0;
    const before = { ...sent };
    const property = fc.property(item, async (attributes) => {
      const key = keyOf();
      const put = { kind: 'put', table: TABLE, item: { ...attributes, ...key } } as const;
      const { kind } = (await same((way) => way.write(put))) as { kind: string };
      if (kind !== 'applied') return;
      applied += 1;
      await same((way) => way.write({ ...put, condition: 'attribute_not_exists(pk)' }));
      const read = await same((way) => way.get({ table: TABLE, key, consistent: true }));
      expect(read).toEqual({ kind: 'found', item: put.item });
      const update = { kind: 'update', table: TABLE, key, update: 'SET again = :item' } as const;
      const values = { ':item': { M: attributes } };
      await same((way) => way.write({ ...update, values, showsItem: true }));
      await same((way) => way.transactWrite([put, { ...update, key: keyOf(), values }]));
      await same((way) => way.transactWrite([{ ...put, condition: 'attribute_exists(again)' }]));
      await same((way) => way.transactGet([{ table: TABLE, key }]));
      await same((way) => way.batchGet({ table: TABLE, keys: [key, keyOf()], consistent: true }));
      const where = { where: 'pk = :pk', values: { ':pk': key.pk } };
      await same((way) => way.query({ table: TABLE, ...where, consistent: true }));
    });
    await fc.assert(property, { numRuns: 20, seed: 1 });
    expect(applied).toBeGreaterThan(12);
    expect(sent.direct - before.direct).toBe(sent.sdk - before.sdk);
  });

  test('write, refuse and read an item of 390 KB alike', async () => {
    const key = keyOf();
    const text = { S: '\u{1F600}é"\n'.repeat(49_000) };
    const put = { kind: 'put', table: TABLE, item: { ...key, text } } as const;
    expect(await same((way) => way.write(put))).toEqual({ kind: 'applied' });
    const insert = { ...put, condition: 'attribute_not_exists(pk)' };
    expect(await same((way) => way.write(insert))).toEqual({ kind: 'refused', item: put.item });
    const read = await same((way) => way.get({ table: TABLE, key, consistent: true }));
    expect(read).toEqual({ kind: 'found', item: put.item });
  });
});

function keyOf() {
  const { pk, sk } = freshKey();
  return { pk: { S: pk }, sk: { S: sk } };
}

/** A result without the parts that can differ between two responses to the same request. */
function comparable({ dateMs, ...result }: { readonly dateMs?: number }): object {
  if (!('failure' in result)) return result;
  const { cause, ...failure } = result.failure as { readonly cause?: unknown };
  return { ...result, failure };
}

const text = fc.oneof(fc.string(), fc.constantFrom('', 'B', 'é\u{1F600}'));
const bytes = fc.uint8Array({ maxLength: 20 });
const number = fc.constantFrom('0', '-1', '1.5', `${'1234567890'.repeat(3)}12345678`, '0.00001');
/** Without `__proto__`, which the SDK loses. test/unit/core/table/dynamo/direct.test.ts tests that name. */
const name = fc.constantFrom('B', 'BS', 'N', 'constructor', 'a b');
const { attribute } = fc.letrec<{ attribute: Attribute }>((tie) => ({
  attribute: fc.oneof(
    { depthSize: 'small' },
    fc.record({ S: text }),
    fc.record({ N: number }),
    fc.record({ B: bytes }),
    fc.record({ BOOL: fc.boolean() }),
    fc.record({ NULL: fc.constant(true as const) }),
    fc.record({ SS: fc.constant(['a', 'b']) }),
    fc.record({ NS: fc.constant(['1', '2']) }),
    fc.record({ BS: fc.constant([new Uint8Array([1]), new Uint8Array([2, 255])]) }),
    fc.record({ L: fc.array(tie('attribute'), { maxLength: 3 }) }),
    fc.record({ M: fc.dictionary(name, tie('attribute'), { maxKeys: 3 }) }),
  ),
}));
const item: fc.Arbitrary<Attributes> = fc.dictionary(name, attribute, { maxKeys: 3 });
