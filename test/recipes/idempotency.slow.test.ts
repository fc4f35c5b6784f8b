import { promise } from './promise.ts';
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
