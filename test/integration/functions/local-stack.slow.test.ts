import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import type { EventBridgeHandler, SQSHandler } from 'aws-lambda';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { BusEvent, LockReleasedDetail } from '../../../functions/index.ts';
import { config } from '../../../lib/config/index.ts';
import { sleep, systemClock } from '../../../lib/core/util/clock.ts';
import { group } from '../../../lib/group/index.ts';
import { Holdfast } from '../../../lib/index.ts';
import { type LocalStack, startLocalStack } from '../../../lib/local/index.ts';
import { deploy } from '../../../lib/local/stack/invoke.ts';
import { ClientClock } from '../../../lib/testing/client-clock.ts';
import { transactions } from '../../../lib/transaction/index.ts';
import { temporaryFolder } from '../../support/system/temporary-folder.ts';

const tables = { photos: ['pk', 'sk'] } as const;
let stack: LocalStack;

beforeEach(async () => {
  stack = await startLocalStack({ tables });
  for (const [name, value] of Object.entries(stack.env)) vi.stubEnv(name, value);
});
afterEach(async () => {
  vi.useRealTimers();
  vi.unstubAllEnvs();
  await stack.stop();
});

const touch = (name: string) => stack.holdfast.lock(name).using(() => {});
const nameIn = ({ detail }: BusEvent) => (detail as LockReleasedDetail).name;

describe('a handler on the local stack', () => {
  it('is refused what Lambda refuses, while the test can be a service', async () => {
    await using holdfast = new Holdfast();
    const follow = holdfast.handler(() => group(holdfast, 'a').follow());
    await expect(stack.invoke(follow)).rejects.toThrow(/Lambda/);
    await using service = new Holdfast({ mode: 'service' });
    await expect(group(service, 'a').follow()).resolves.toBeDefined();
  });

  it('gets its event as JSON, and a context', async () => {
    const seen = await stack.invoke(
      (event, context) => ({ event, leftMs: context.getRemainingTimeInMillis() }),
      { at: new Date(0), gone: undefined },
      { timeoutMs: 60_000 },
    );
    expect(seen.event).toStrictEqual({ at: '1970-01-01T00:00:00.000Z' });
    expect(seen.leftMs).toBeGreaterThan(30_000);
    expect(seen.leftMs).toBeLessThanOrEqual(60_000);
  });

  it('may have the longest timeout that Lambda allows, and no longer one', async () => {
    const timeoutMs = 90 * 60_000;
    const leftMs = await stack.invoke(
      (_, context) => context.getRemainingTimeInMillis(),
      {},
      { timeoutMs },
    );
    expect(leftMs).toBeGreaterThan(timeoutMs - 60_000);
    await stack.subscribe(() => {}, { timeoutMs });
    const tooLong = { timeoutMs: timeoutMs + 1 };
    const refusal = 'from 1 to 5400000 (Lambda allows 30 minutes, and 90 on Managed Instances)';
    await expect(stack.invoke(() => {}, {}, tooLong)).rejects.toThrow(refusal);
    await expect(stack.subscribe(() => {}, tooLong)).rejects.toThrow(refusal);
  });

  it('may use a callback', async () => {
    const handler: SQSHandler = (_event, _context, callback) => {
      setImmediate(() => callback(null, { batchItemFailures: [] }));
    };
    expect(await stack.invoke(handler, { Records: [] })).toEqual({ batchItemFailures: [] });
  });

  it('fails at its deadline, or with a result that is no JSON', async () => {
    const stuck = () => new Promise(() => {});
    await expect(stack.invoke(stuck, {}, { timeoutMs: 20 })).rejects.toThrow('timed out after 20');
    await expect(stack.invoke(() => 1n)).rejects.toThrow(/result of the handler.*JSON/);
  });

  it('fails if it computes past its deadline, however it ends', async () => {
    const endings: SQSHandler[] = [
      async () => {},
      (_event, _context, callback) => callback(null),
      () => Promise.reject(new Error('late')),
      () => {
        throw new Error('late');
      },
    ];
    for (const end of endings) {
      const handler: SQSHandler = (event, context, callback) => {
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
        return end(event, context, callback);
      };
      const invoking = stack.invoke(handler, { Records: [] }, { timeoutMs: 5 });
      await expect(invoking).rejects.toThrow('timed out after 5');
    }
  });

  it('is charged for computing after an await, but not for that of another invocation', async () => {
    const compute = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 400);
    const [quick, busy, late] = [async () => 'ok', compute, () => Promise.resolve().then(compute)];
    const invoke = (handler: () => unknown) =>
      deploy(handler, { timeoutMs: 300 })({}).catch(String);
    const timedOut = expect.stringContaining('timed out');
    expect(await Promise.all([invoke(quick), invoke(busy)])).toEqual(['ok', timedOut]);
    expect(await invoke(late)).toEqual(timedOut);
  });

  it('takes and returns at most 6 MB', async () => {
    const text = (megabytes: number) => 'é'.repeat(megabytes * 500_000);
    await expect(stack.invoke(() => 1, text(7))).rejects.toThrow(/event.*at most/);
    await expect(stack.invoke(() => text(7))).rejects.toThrow(/result.*at most/);
    expect(await stack.invoke(() => 1, text(6))).toBe(1);
  });
});

describe('a subscriber of the local stack', () => {
  it('gets each later event that passes its filters, until it unsubscribes', async () => {
    const [all, filtered]: [string[], string[]] = [[], []];
    const handler: EventBridgeHandler<string, { name: string }, void> = async ({ detail }) => {
      filtered.push(detail.name);
    };
    await touch('earlier');
    const subscription = await stack.subscribe((event) => all.push(nameIn(event)));
    await stack.subscribe(handler, { types: ['lock.released'], names: ['b', 'limits'] });
    for (const name of ['a', 'a', 'b']) await touch(name);
    await config(stack.holdfast, 'limits').publish({ size: 1 });
    await stack.settled();
    subscription.unsubscribe();
    await touch('b');
    await stack.settled();
    expect({ all, filtered }).toEqual({ all: ['a', 'a', 'b', 'limits'], filtered: ['b', 'b'] });
  });

  it('is waited for, also with the events that it causes', async () => {
    const names: string[] = [];
    await stack.subscribe(async (event) => {
      if (nameIn(event).length < 3) await touch(`${nameIn(event)}a`);
      names.push(nameIn(event));
    });
    await touch('a');
    await stack.settled();
    expect(names).toEqual(['a', 'aa', 'aaa']);
  });

  it('fails the next wait with its error, or else the stop', async () => {
    await stack.subscribe((event) => Promise.reject(new Error(nameIn(event))));
    await touch('first');
    await expect(stack.settled()).rejects.toThrow(/^first$/);
    await stack.settled();
    await touch('second');
    await touch('third');
    await expect(stack.stop()).rejects.toMatchObject({
      errors: [{ message: 'second' }, { message: 'third' }],
    });
    await expect(fetch(stack.clientConfig.endpoint)).rejects.toThrow('fetch failed');
    await expect(stack.invoke(() => {})).rejects.toMatchObject({ code: 'closed' });
  });

  it('is reported if it causes its own events without end', async () => {
    await stack.subscribe(() => touch('again').catch(() => {}));
    await touch('again');
    await expect(stack.stop()).rejects.toThrow(/never stop coming.*lock\.released.*again.*`_v`/);
  });

  it.each([{ types: ['lock.release'] }, { names: 'a' }, { names: [] }, { type: [] }])(
    'is refused the filter %j',
    async (options) => {
      const subscribing = stack.subscribe(() => {}, options as never);
      await expect(subscribing).rejects.toMatchObject({ code: 'invalid-argument' });
    },
  );
});

describe('a local stack with eventTypes', () => {
  it('sends only those, and refuses a subscription to another', async () => {
    await using chosen = await startLocalStack({ eventTypes: ['group.member-left'] });
    const types: string[] = [];
    await chosen.subscribe((event) => types.push(event['detail-type']));
    await chosen.holdfast.lock('a').using(() => {});
    await (await group(chosen.holdfast, 'workers').join()).leave();
    await chosen.settled();
    expect(types).toEqual(['group.member-left']);
    const subscribing = chosen.subscribe(() => {}, { types: ['lock.released'] });
    await expect(subscribing).rejects.toThrow('never get lock.released: add that to eventTypes');
  });

  it('is refused a misspelled type', async () => {
    await expect(startLocalStack({ eventTypes: ['lock.release' as never] })).rejects.toMatchObject({
      code: 'invalid-argument',
      message: expect.stringContaining('lock.released'),
    });
  });
});

describe('a stored local stack', () => {
  it('reports a worker that has died before its restart', async () => {
    const directory = temporaryFolder();
    {
      await using first = await startLocalStack({ directory });
      const clock = new ClientClock(systemClock);
      const worker = new Holdfast({ clientConfig: first.clientConfig, clock, mode: 'service' });
      await group(worker, 'workers').join({ id: 'w1', leaseMs: 3_000 });
      clock.stop();
      const dynamo = new DynamoDB(first.clientConfig);
      const scan = async () => JSON.stringify(await dynamo.scan({ TableName: 'coordination' }));
      await expect.poll(scan, { timeout: 30_000 }).toContain('"runs"');
    }
    await using second = await startLocalStack({ directory });
    const heard: unknown[] = [];
    await second.subscribe(({ detail }) => heard.push(detail));
    await expect
      .poll(() => heard, { timeout: 60_000 })
      .toMatchObject([{ member: 'w1', cause: 'expired' }]);
  });
});

describe('the tables of the local stack', () => {
  it('can have any key, and belong to one stack', async () => {
    await using other = await startLocalStack({
      table: 'locks',
      tables: {
        orders: {
          KeySchema: [{ AttributeName: 'number', KeyType: 'HASH' }],
          AttributeDefinitions: [{ AttributeName: 'number', AttributeType: 'N' }],
        },
      },
    });
    const dynamo = new DynamoDB(other.clientConfig);
    await dynamo.putItem({ TableName: 'orders', Item: { number: { N: '1' } } });
    expect((await dynamo.listTables()).TableNames).toEqual(['locks', 'orders']);
    expect((await new DynamoDB().listTables()).TableNames).toEqual(['coordination', 'photos']);
  });

  it.each([[['photos']], [{ photos: 'pk' }], [{ x: ['pk'] }], [{ coordination: ['id'] }]])(
    'are refused as %j',
    async (tables) => {
      await expect(startLocalStack({ tables } as never)).rejects.toMatchObject({
        code: 'invalid-argument',
        message: expect.stringMatching(/^tables/),
      });
    },
  );
});

describe('a local stack with a read lag', () => {
  const TableName = 'photos';
  function connect({ clientConfig }: LocalStack) {
    const dynamo = new DynamoDB(clientConfig);
    return {
      put: (sk: string) => dynamo.putItem({ TableName, Item: { pk: { S: 'a' }, sk: { S: sk } } }),
      list: async () => (await dynamo.scan({ TableName })).Items?.map(({ sk }) => sk?.S),
      countOwnRows: async () => (await dynamo.scan({ TableName: 'locks' })).Count,
    };
  }

  it("shows writes after settled(), none after reset(), and Holdfast's rows at once", async () => {
    await using lagging = await startLocalStack({ tables, table: 'locks', readLagMs: 60_000 });
    const { put, list, countOwnRows } = connect(lagging);
    await lagging.holdfast.lock('a').using(() => put('first'));
    expect(await countOwnRows()).toBeGreaterThan(0);
    expect(await list()).toEqual([]);
    await lagging.settled();
    await put('second');
    expect(await list()).toEqual(['first']);
    await lagging.reset();
    await put('third');
    expect(await list()).toEqual([]);
    await lagging.settled();
    expect(await list()).toEqual(['third']);
  });

  it('shows a write by itself, also under fake timers', async () => {
    // biome-ignore lint/nursery/noJsRestrictedProperties: users' fake timers are the subject
    vi.useFakeTimers();
    await using lagging = await startLocalStack({ tables, readLagMs: 20 });
    const { put, list } = connect(lagging);
    await put('first');
    await sleep(systemClock, 30);
    expect(await list()).toEqual(['first']);
  });

  it('stores a write at once, and shows stored data from the start', async () => {
    const directory = temporaryFolder();
    const earlier = await startLocalStack({ tables, directory, readLagMs: 60_000 });
    await connect(earlier).put('first');
    // Unlike stop(), this doesn't end the lag.
    await earlier.close();
    await using later = await startLocalStack({ tables, directory, readLagMs: 60_000 });
    await connect(later).put('second');
    expect(await connect(later).list()).toEqual(['first']);
  });

  it.each([-1, 0.5, 60_001, Number.NaN, '2s', true, null])(
    'refuses the lag %s before it takes a port',
    async (readLagMs) => {
      const port = Number(new URL(stack.clientConfig.endpoint).port);
      await expect(startLocalStack({ port, readLagMs } as never)).rejects.toMatchObject({
        code: 'invalid-argument',
        message: expect.stringMatching(/^readLagMs/),
      });
    },
  );
});

it('a new local stack has no request under way that fake timers could stall', async () => {
  const onRequest = vi.fn();
  await using _ = await startLocalStack();
  subscribe('http.server.request.start', onRequest);
  await sleep(systemClock, 300);
  await stack.holdfast.lock('a').explain();
  unsubscribe('http.server.request.start', onRequest);
  expect(onRequest).toHaveBeenCalledTimes(1);
});

it('the local stack starts, serves, waits and stops under fake timers', async () => {
  // biome-ignore lint/nursery/noJsRestrictedProperties: users' fake timers are the subject
  vi.useFakeTimers({ now: new Date('2020-02-29') });
  await using faked = await startLocalStack({ tables });
  const names: string[] = [];
  await faked.subscribe((event) => names.push(nameIn(event)));
  await using rival = new Holdfast({
    table: 'coordination',
    clientConfig: faked.clientConfig,
    mode: 'service',
  });
  await faked.holdfast.lock('a').using(async () => {
    const waiting = rival.lock('a').acquire({ timeoutMs: 50 });
    await expect(waiting).rejects.toMatchObject({ code: 'acquire-timeout' });
  });
  const store = transactions(faked.holdfast, { tables });
  await store.transact(async (tx) => tx.put('photos', { pk: 'a', sk: 'b' }));
  await faked.holdfast.lock('b').using(() => {});
  await faked.settled();
  expect(names).toContain('b');
});
