import * as batchProcessing from '@aws-lambda-powertools/batch';
import { expect, test } from 'vitest';
import { VirtualTable } from '../../lib/testing/index.ts';
import { findRecipe } from './load.ts';
import { promise, QUIET } from './promise.ts';
import type { World } from './world.ts';

type Handler<Event, Result> = (event: Event, context: never) => Promise<Result>;

/** A service outside DynamoDB, which acts once for each idempotency key. */
class Provider {
  /** Number of effects for each order. */
  readonly effects = new Map<string, number>();
  /** Orders that a handler has reported as done. */
  readonly done = new Set<string>();
  readonly #keys = new Set<string>();
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
  }

  /** Returns the function with which a process calls the service. */
  client(sleep: (durationMs: number) => Promise<void>) {
    return async ({ order }: { order: string }, key: string | undefined) => {
      this.#world.check(!this.done.has(order), 'run again after its success');
      if (this.#world.random.chance(0.1)) throw new Error('the service is busy');
      if (key === undefined || !this.#keys.has(key)) {
        this.effects.set(order, (this.effects.get(order) ?? 0) + 1);
      }
      if (key !== undefined) this.#keys.add(key);
      this.#world.check(this.effects.get(order) === 1, 'not exactly one effect');
      await sleep(1_500);
      return { statusCode: 201, body: order };
    };
  }
}

promise<Handler<object, { statusCode: number; body?: string }>>(
  'a card is charged once, however often the request is repeated',
  {
    names: ['handler', 'charge'],
    controls: [
      {
        find: 'event.body, key,',
        replace: 'event.body, undefined,',
        violation: 'not exactly one effect',
      },
      {
        find: '{ caller }',
        replace: "{ caller: 'all', fingerprint: null }",
        violation: 'wrong response',
      },
      {
        find: '{ caller }',
        replace: '{ caller, fingerprint: null }',
        violation: 'reused key accepted',
      },
    ],
  },
  async (world, recipe) => {
    const provider = new Provider(world);
    const invoke = world.functions(({ holdfast, sleep }) => {
      const charge = (body: string, key: string) => provider.client(sleep)(JSON.parse(body), key);
      return recipe({ holdfast, charge });
    });
    // All users choose the same key.
    const pay = (sub: string, order: string) =>
      world.deliver(async () => {
        const response = await invoke({
          headers: { 'idempotency-key': '1' },
          requestContext: { http: { method: 'POST' }, authorizer: { jwt: { claims: { sub } } } },
          body: JSON.stringify({ order }),
        });
        if ([409, 503].includes(response.statusCode)) throw new Error('to be repeated');
        if (response.statusCode === 201) provider.done.add(order);
        return response;
      });
    await world.callers(4, 10_000, async (index) => {
      const user = `user ${index}`;
      const responses = await pay(user, user);
      world.check(
        responses.every(({ body }) => body === user),
        'wrong response',
      );
      const reused = await pay(user, 'another order');
      world.check(
        reused.every(({ statusCode }) => statusCode === 422),
        'reused key accepted',
      );
    });
  },
);

test("Powertools' batch processor ships a parcel once, and reports a reused id", async () => {
  const table = new VirtualTable();
  const { holdfast } = table.process('worker');
  const shipped: number[] = [];
  const handler = findRecipe<Handler<object, object>>(['handler', 'handleRecord'])(
    { holdfast, deliver: async ({ id }: { id: number }) => shipped.push(id) },
    { '@aws-lambda-powertools/batch': batchProcessing },
  );
  const send = (...parcels: object[]) => {
    const Records = parcels.map((it, at) => ({ messageId: `m${at}`, body: JSON.stringify(it) }));
    const context = { getRemainingTimeInMillis: () => 30_000 };
    return table.clock.run(handler({ Records }, context as never));
  };
  expect(await send({ id: 1 }, { id: 2 })).toEqual({ batchItemFailures: [] });
  const failed = [{ itemIdentifier: 'm1' }];
  expect(await send({ id: 1 }, { id: 2, to: 'bob' })).toEqual({ batchItemFailures: failed });
  expect(shipped.toSorted()).toEqual([1, 2]);
});

promise<Handler<object, { batchItemFailures: { itemIdentifier: string }[] }>>(
  'no SQS message is lost, and none is repeated after it was reported as done',
  {
    names: ['handler', 'ship'],
    controls: [
      { find: 'parcel, key,', replace: 'parcel, undefined,', violation: 'not exactly one effect' },
      {
        find: 'batchItemFailures.push({ itemIdentifier: messageId });',
        replace: '',
        violation: 'message lost',
      },
      {
        find: 'timeoutMs: 0,',
        replace: 'timeoutMs: 0, keepMs: 86_400_000,',
        violation: 'run again after its success',
      },
      { find: '{parcel.id}', replace: '{messageId}', violation: 'not exactly one effect' },
      { find: 'fingerprint: parcel,', replace: '', violation: 'reused id accepted' },
      { find: '!parcel.id', replace: 'false', violation: 'missing id accepted' },
    ],
  },
  async (world, recipe) => {
    const provider = new Provider(world);
    const invoke = world.functions(({ holdfast, sleep }) =>
      recipe({ holdfast, ship: provider.client(sleep), console: QUIET }),
    );
    const send = (batch: readonly string[], prefix = '') =>
      world.deliver(async () => {
        const Records = batch.map((order) => ({
          messageId: prefix + order,
          body: JSON.stringify({ id: order, order }),
        }));
        const failed = (await invoke({ Records })).batchItemFailures.map((it) => it.itemIdentifier);
        for (const order of batch.filter((each) => !failed.includes(prefix + each))) {
          world.check(provider.effects.has(order), 'message lost');
          provider.done.add(order);
        }
        if (failed.length > 0) throw new Error('to be delivered again');
      });
    // Each message is in two batches.
    await world.callers(4, 10_000, (index) => send([`m${index}`, `m${(index + 1) % 4}`]));
    // A redrive from the dead-letter queue assigns new message ids.
    await world.sleep(3 * 86_400_000);
    await send(['m0'], 'redriven ');
    for (const [id, violation] of [
      ['m1', 'reused id accepted'],
      [undefined, 'missing id accepted'],
    ] as const) {
      const Records = [{ messageId: violation, body: JSON.stringify({ id, order: violation }) }];
      const { batchItemFailures } = await world.retry(() => invoke({ Records }));
      world.check(batchItemFailures.length === 1, violation);
    }
  },
);
