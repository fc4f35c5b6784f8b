import { beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { DynamoEngine } from '../../../lib/core/table/dynamo/engine.ts';
import { MemoryEngine } from '../../../lib/testing/emulator/engine.ts';
import { comparable, requestsTo } from '../../../tools/admin/verify/agreement.ts';
import { ENGINES, TABLE, useEngine } from './engines.ts';

/** Every engine responds to the library's requests as the memory engine does. */
describe.each(ENGINES.filter(({ name }) => name !== 'memory'))('$name and memory', (engine) => {
  const running = useEngine(engine);
  const memory = new MemoryEngine({ tables: { [TABLE]: ['pk', 'sk'] } });
  let dynamo: DynamoEngine;
  beforeAll(() => {
    if (engine.unavailable === undefined) dynamo = new DynamoEngine(running());
  });
  beforeEach((context) => {
    if (engine.unavailable !== undefined) context.skip(engine.unavailable);
  });

  test.each(Object.entries(requestsTo(TABLE, 'both', { N: '0' })))(
    'agree on %s',
    async (_, send) => {
      expect(comparable(await send(dynamo))).toBe(comparable(await send(memory)));
    },
  );
});

test('the requests cover every outcome', async () => {
  const memory = new MemoryEngine({ tables: { [TABLE]: ['pk', 'sk'] } });
  const kinds = new Set<unknown>();
  for (const send of Object.values(requestsTo(TABLE, 'both', { N: '0' }))) {
    kinds.add(((await send(memory)) as { readonly kind: string }).kind);
  }
  const expected = [
    'applied',
    'cancelled',
    'failed',
    'found',
    'missing',
    'page',
    'read',
    'refused',
  ];
  expect([...kinds].sort()).toEqual(expected);
});
