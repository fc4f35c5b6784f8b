import { setTimeout as sleep } from 'node:timers/promises';
import { Holdfast, type InvocationContext } from 'holdfast';

const holdfast = new Holdfast({ table: 'coordination', sdkOnly: 'SDK_ONLY' in process.env });
let kept: { readonly signal: AbortSignal } | undefined;

const WRAPPED = {
  use: (name: string) =>
    holdfast.lock(name).using(async () => (await holdfast.lock(name).explain()).holders[0]?.label),
  forget: async (name: string) => void (await holdfast.lock(name).acquire()),
  throw: async (name: string) => {
    await holdfast.lock(name).acquire();
    throw new Error('out of paper');
  },
  hang: (name: string) => holdfast.lock(name).using(() => sleep(900_000), { leaseMs: 8_000 }),
  createTable: () => holdfast.createTable(),
  /** Hands over to the second of three candidates. */
  lead: (name: string) =>
    holdfast.election(name).lead('first', async (leadership) => {
      const waiting = async () => (await holdfast.election(name).explain()).waiting;
      while ((await waiting()).length < 3) await sleep(100);
      await leadership.transferTo((await waiting())[1] ?? '');
    }),
  follow: (name: string) => holdfast.election(name).lead('later', ({ term }) => term),
};

const UNWRAPPED = {
  keep: async (name: string) => {
    kept = await holdfast.lock(name).acquire({ leaseMs: 8_000 });
  },
  isAborted: () => kept?.signal.aborted,
  releaseLate: async (name: string) => void (await holdfast.lock(name).acquire()).release(),
};

export interface Order {
  readonly action: keyof typeof WRAPPED | keyof typeof UNWRAPPED;
  readonly name: string;
}

const wrapped = holdfast.handler(({ action, name }: Order) => Reflect.get(WRAPPED, action)(name));

export async function handler(order: Order, context: InvocationContext) {
  if (order.action in WRAPPED) return wrapped(order, context);
  holdfast.beginInvocation(context);
  return Reflect.get(UNWRAPPED, order.action)(order.name);
}
