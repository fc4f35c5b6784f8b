import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { defaultLeaseMs } from '../../../lib/core/runtime/options.ts';
import { runtimeOf } from '../../../lib/core/runtime/runtime.ts';
import type { HoldfastOptions } from '../../../lib/index.ts';
import { Holdfast, InvalidArgumentError, isHoldfastError } from '../../../lib/index.ts';
import { MemoryEngine } from '../../../lib/testing/emulator/engine.ts';
import { VirtualClock } from '../../../lib/testing/virtual-clock.ts';
import { captureWarnings } from '../../support/stage/warnings.ts';

/** Returns the error that a call throws or rejects with. */
async function errorOf(call: () => unknown): Promise<unknown> {
  try {
    return await call();
  } catch (error) {
    return error;
  }
}

/** Passes a value of the wrong type, hidden from the compiler. */
function wrong<Type>(value: unknown): Type {
  return value as Type;
}

const engine = new MemoryEngine();
const client = new DynamoDBClient({ region: 'local' });
const letters = (count: number) => 'x'.repeat(count);

describe('the error for a wrong option of Holdfast names the expected and the actual value', () => {
  it.each<[Record<string, unknown> | null, string]>([
    [null, 'options: expected an object, got null'],
    [{ engine, tabel: 'x' }, 'options: expected one of table, namespace, label, mode, '],
    [{ engine, tabel: 'x' }, "got 'tabel'"],
    [
      {},
      'table: expected a table name, here or in HOLDFAST_TABLE (in unit tests, a MemoryEngine as `engine`), got undefined',
    ],
    [
      { table: '' },
      "table: expected a table name, here or in HOLDFAST_TABLE (in unit tests, a MemoryEngine as `engine`), got ''",
    ],
    [
      { table: 7 },
      'table: expected a table name, here or in HOLDFAST_TABLE (in unit tests, a MemoryEngine as `engine`), got 7',
    ],
    [{ engine, namespace: '' }, 'namespace: expected up to 128 letters, '],
    [{ engine, namespace: 'a#b' }, "got 'a#b'"],
    [{ engine, namespace: '-a' }, "starting with a letter or digit, got '-a'"],
    [{ engine, namespace: letters(129) }, 'got a string of 129 characters'],
    [{ engine, namespace: ['a'] }, 'got an array of 1'],
    [{ engine, label: '' }, "label: expected a string of 1 to 128 characters, got ''"],
    [{ engine, label: letters(129) }, 'got a string of 129 characters'],
    [{ engine, label: {} }, 'got a value of type object'],
    [{ engine, mode: 'Lambda' }, "mode: expected 'service' or 'lambda', got 'Lambda'"],
    [
      { engine, requestTimeoutMs: 9 },
      'requestTimeoutMs: expected a number from 10 to 60000, got 9',
    ],
    [{ engine, requestTimeoutMs: 60_001 }, 'got 60001'],
    [{ engine, requestTimeoutMs: Number.NaN }, 'got NaN'],
    [{ engine, requestTimeoutMs: '1000' }, "got '1000'"],
    [{ engine, requestTimeoutMs: null }, 'got null'],
    [{ table: 'x', client: {} }, 'client: expected a DynamoDBClient or DynamoDBDocumentClient; '],
    [{ table: 'x', client: 'eu-west-1' }, "got 'eu-west-1'"],
    [{ table: 'x', clientConfig: client }, 'as client, got an instance of DynamoDBClient'],
    [{ table: 'x', client, clientConfig: {} }, 'clientConfig: expected undefined, because client '],
    [{ engine, closeTimeoutMs: -1 }, 'closeTimeoutMs: expected a number from 0 to 2147483647'],
  ])('$1', async (options, message) => {
    const error = await errorOf(() => new Holdfast(wrong<HoldfastOptions>(options)));
    expect(error).toBeInstanceOf(InvalidArgumentError);
    expect((error as Error).message).toContain(message);
  });
});

describe('the environment counts only without table and engine', () => {
  afterEach(() => vi.unstubAllEnvs());

  it.each<[string, HoldfastOptions | undefined, string, string]>([
    ['no options', undefined, 'shop', 'deployed/shop'],
    ['a namespace', { namespace: 'own' }, 'shop', 'deployed/own'],
    ['another table', { table: 'other' }, 'shop', 'other/default'],
    ['an engine', { engine }, 'shop', 'memory/default'],
  ])('with %s', (_, options, variable, expected) => {
    captureWarnings();
    vi.stubEnv('HOLDFAST_TABLE', 'deployed');
    vi.stubEnv('HOLDFAST_NAMESPACE', variable);
    const { table, namespace } = runtimeOf(new Holdfast(options)).client;
    expect(`${table}/${namespace}`).toBe(expected);
  });

  const table = 'deployed';
  const arn = 'arn:aws:dynamodb:eu-west-1:123456789012:table/deployed';
  const at = (endpoint: string) => ({ table, clientConfig: { endpoint } });

  it.each<[string, HoldfastOptions, string, string, boolean]>([
    ['the same table', { table }, table, 'one', true],
    ['its ARN', { table: arn }, table, 'two', true],
    ['no HOLDFAST_TABLE', { table }, '', 'three', true],
    ['a private endpoint', at('https://dynamodb.example'), table, 'four', true],
    ['no options', {}, table, 'five', false],
    ['another table', { table: 'other' }, table, 'six', false],
    ['an explicit namespace', { table, namespace: 'default' }, table, 'seven', false],
    ['an engine', { table, engine }, table, 'eight', false],
    ['a local table', at('http://127.0.0.1:8000'), table, 'nine', false],
    ['the default in the variable', { table }, table, 'default', false],
    ['an empty variable', {}, table, '', true],
    ['an empty variable beside the table', { table }, table, '', true],
    ['an empty variable beside a namespace', { namespace: 'default' }, table, '', false],
    ['an empty variable for another table', { table }, 'other', '', false],
  ])(
    'and are refused if that may be a mistake, with %s',
    (_, options, usual, namespace, throws) => {
      vi.stubEnv('HOLDFAST_TABLE', usual);
      vi.stubEnv('HOLDFAST_NAMESPACE', namespace);
      const create = (more = {}) => new Holdfast({ ...options, ...more }).namespace;
      if (throws) expect(create).toThrow(/HOLDFAST_NAMESPACE is .* namespace: 'default' to keep/);
      expect(() => create(throws ? { namespace: 'default' } : {})).not.toThrow();
    },
  );
});

describe('a wrong argument sends no request, and its error names the value', () => {
  const signal = { aborted: false };
  const cyclic: Record<string, unknown> = {};
  cyclic.self = cyclic;

  it.each<[string, (holdfast: Holdfast) => unknown, string]>([
    ['lock', (it) => it.lock(''), "name: expected a non-empty string, got ''"],
    ['lock', (it) => it.lock(wrong(7)), 'got 7'],
    ['lock', (it) => it.lock(letters(1_025)), 'name: expected at most 1024 bytes of UTF-8'],
    ['lock', (it) => it.lock('é'.repeat(513)), '1024 bytes of UTF-8, got a string of 1026 bytes'],
    ['election', (it) => it.election(wrong(undefined)), 'got undefined'],
    ['acquire', (it) => it.lock('a').acquire({ leaseMs: 2_999 }), 'from 3000 to 86400000'],
    ['acquire', (it) => it.lock('a').acquire({ leaseMs: 86_400_001 }), 'got 86400001'],
    ['acquire', (it) => it.lock('a').acquire({ leaseMs: 5_000.5 }), 'a whole number from'],
    ['acquire', (it) => it.lock('a').acquire({ leaseMs: Number.NaN }), 'got NaN'],
    ['acquire', (it) => it.lock('a').acquire({ timeoutMs: -1 }), 'from 0 to 2147483647'],
    ['acquire', (it) => it.lock('a').acquire({ timeoutMs: Infinity }), 'got Infinity'],
    ['acquire', (it) => it.lock('a').acquire({ signal: wrong(signal) }), 'an AbortSignal, got a'],
    ['acquire', (it) => it.lock('a').acquire(wrong({ lease: 1 })), 'options: expected one of'],
    ['acquire', (it) => it.lock('a').acquire(wrong(null)), 'options: expected an object, got'],
    ['tryAcquire', (it) => it.lock('a').tryAcquire(wrong({ timeout: 1 })), "got 'timeout'"],
    [
      'tryAcquire',
      (it) => it.lock('a').tryAcquire({ leaseMs: 0 }),
      'leaseMs: expected a whole number',
    ],
    ['using', (it) => it.lock('a').using(() => 1, { leaseMs: 1 }), 'got 1'],
    ['campaign', (it) => it.election('a').campaign(wrong(undefined)), 'value: expected a JSON'],
    ['campaign', (it) => it.election('a').campaign(Number.NaN), 'a JSON value, got NaN'],
    ['campaign', (it) => it.election('a').campaign(wrong(10n)), 'got a value of type bigint'],
    ['campaign', (it) => it.election('a').campaign(wrong({ at: new Date(0) })), 'value.at: exp'],
    ['campaign', (it) => it.election('a').campaign(wrong([undefined])), 'value.0: expected'],
    [
      'campaign',
      (it) => it.election('a').campaign(wrong(cyclic)),
      'value: expected a JSON value of at most 100 levels',
    ],
    ['campaign', (it) => it.election('a').campaign(letters(511)), 'at most 512 bytes of JSON'],
    ['campaign', (it) => it.election('a').campaign('a', { timeoutMs: -1 }), 'timeoutMs'],
    ['lead', (it) => it.election('a').lead('a', () => 1, { leaseMs: 1 }), 'leaseMs'],
    ['observe', (it) => first(it.election('a').observe({ pollMs: 49 })), '50 to 3600000'],
    ['observe', (it) => first(it.election('a').observe({ signal: wrong(signal) })), 'signal'],
    ['beginInvocation', (it) => it.beginInvocation(wrong({})), "a Lambda handler's context"],
    ['beginInvocation', (it) => it.beginInvocation(wrong(undefined)), 'context: expected'],
  ])('%s: %s %s', async (_, call, message) => {
    let requests = 0;
    const onRequest = () => {
      requests += 1;
    };
    const clock = new VirtualClock();
    const holdfast = new Holdfast({ engine: new MemoryEngine({ clock, onRequest }), clock });
    const error = await errorOf(() => call(holdfast));
    expect(error).toBeInstanceOf(InvalidArgumentError);
    expect((error as Error).message).toContain(message);
    expect(requests).toBe(0);
  });

  it('has a code', async () => {
    const holdfast = new Holdfast({ engine });
    const error = await errorOf(() => holdfast.lock('a').acquire({ leaseMs: 1 }));
    expect(isHoldfastError(error, 'invalid-argument')).toBe(true);
    expect((error as InvalidArgumentError).argument).toBe('leaseMs');
  });
});

describe('arguments at their bounds', () => {
  it.each([
    { namespace: `a${'-'.repeat(127)}`, label: letters(128), mode: 'service' as const },
    { namespace: '0', label: '!', requestTimeoutMs: 10 },
    { requestTimeoutMs: 60_000, mode: 'lambda' as const },
  ])('are accepted: %o', (options) => {
    expect(new Holdfast({ engine, ...options }).namespace).toBe(options.namespace ?? 'default');
  });

  it('are accepted in names and values', async () => {
    const clock = new VirtualClock();
    const holdfast = new Holdfast({ engine: new MemoryEngine({ clock }), clock });
    expect(holdfast.lock(letters(1_024)).name).toHaveLength(1_024);
    const leadership = await clock.run(holdfast.election('a').campaign(letters(510)));
    expect(leadership.value).toHaveLength(510);
  });
});

describe('the default lease', () => {
  it('is 15 seconds, and at least three request timeouts', () => {
    expect(defaultLeaseMs(1_000)).toBe(15_000);
    expect(defaultLeaseMs(20_000)).toBe(60_000);
    expect(defaultLeaseMs(10_000.1)).toBe(30_001);
  });

  it('in Lambda mode is the rest of the invocation, which has to be announced', async () => {
    const clock = new VirtualClock();
    const holdfast = new Holdfast({ engine: new MemoryEngine({ clock }), clock, mode: 'lambda' });
    const error = await errorOf(() => holdfast.lock('a').acquire());
    expect((error as Error).message).toContain('beginInvocation(context)');
    holdfast.beginInvocation({ getRemainingTimeInMillis: () => 30_000 });
    const hold = await clock.run(holdfast.lock('a').acquire());
    expect(hold.remainingMs()).toBeGreaterThan(29_900);
    // The lease allows for two seconds by which this machine's clock may be wrong, twice.
    expect(hold.remainingMs()).toBeLessThan(35_000);
  });
});

async function first(iterable: AsyncIterable<unknown>): Promise<unknown> {
  for await (const value of iterable) return value;
  return undefined;
}
