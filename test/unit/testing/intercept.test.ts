import { expect, test } from 'vitest';
import { type EngineCall, intercept, MemoryEngine } from '../../../lib/testing/index.ts';

const table = 'memory';
const key = { pk: { S: 'a' }, sk: { S: 'b' } };
const put = { kind: 'put', table, item: key } as const;

test('shows each call with its arguments, and returns what the engine returned', async () => {
  const calls: EngineCall[] = [];
  const engine = intercept(new MemoryEngine(), (call, next) => {
    calls.push(call);
    return next();
  });
  const query = { table, where: 'pk = :pk', values: { ':pk': key.pk }, consistent: true };
  expect([
    await engine.transactWrite([put], { token: 'one' }),
    await engine.write(put),
    await engine.get({ table, key, consistent: true }),
    await engine.batchGet({ table, keys: [key], consistent: true }),
    await engine.query(query),
    await engine.transactGet([{ table, key }]),
  ]).toMatchObject([
    { kind: 'applied' },
    { kind: 'applied' },
    { kind: 'found', item: key },
    { kind: 'read', items: [{ kind: 'found' }] },
    { kind: 'page', items: [key] },
    { kind: 'read', items: [key] },
  ]);
  expect(calls.map(({ operation }) => operation).join(' ')).toBe(
    'transactWrite write get batchGet query transactGet',
  );
  expect(calls[0]).toMatchObject({ request: [put], options: { token: 'one' } });
});

test('passes the options on', async () => {
  const engine = intercept(new MemoryEngine(), (_, next) => next());
  expect(await engine.write(put, { signal: AbortSignal.abort() })).toMatchObject({
    failure: { reason: 'aborted' },
  });
});

test('sends nothing unless told to', async () => {
  const memory = new MemoryEngine();
  const failure = { reason: 'throttled', retryable: true, message: 'busy' } as const;
  const engine = intercept(memory, async () => ({ kind: 'failed', failure }));
  expect(await engine.write(put)).toEqual({ kind: 'failed', failure });
  expect(memory.tables.itemsOf(table)).toEqual([]);
});

test('can repeat and change a call', async () => {
  const outcomes: string[] = [];
  const engine = intercept(new MemoryEngine(), async (call, next) => {
    if (call.operation !== 'write') return next();
    outcomes.push((await next()).kind, (await next()).kind);
    return next({ ...call, request: put });
  });
  const { kind } = await engine.write({ ...put, condition: 'attribute_not_exists(pk)' });
  expect([...outcomes, kind]).toEqual(['applied', 'refused', 'applied']);
});
