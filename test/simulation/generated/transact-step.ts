import { sleep } from '../../../lib/core/util/clock.ts';
import type { Hold, Holdfast } from '../../../lib/index.ts';
import type { Transaction } from '../../../lib/transaction/index.ts';
import type { Library } from '../../mutation/load.ts';
import { ProgramError } from './calls.ts';
import type { Commit, Intent, Stored } from './commits.ts';
import { NestedCall } from './nested-calls.ts';
import type { Operation, Transact } from './program.ts';
import type { Scope, World } from './world.ts';

const NAME = 'zoe';
const SHARED = { id: 'shared' };

function openShop(library: Library, holdfast: Holdfast) {
  return {
    shop: library.transactions(holdfast, { tables: { items: ['id'] } }),
    users: library.names(holdfast, 'users'),
    orders: library.sequence(holdfast, 'orders'),
  };
}

export async function runTransact(
  { operations, hasSignal }: Transact,
  scope: Scope,
): Promise<void> {
  const { world, instance, held } = scope;
  const id = `${instance.host.label}/${world.commits.length + 1}`;
  const commit: Commit = { id, intent: noIntent(), outcome: 'unknown' };
  world.commits.push(commit);
  const parts = openShop(world.library, instance.holdfast);
  const nested = new NestedCall(scope, { isTransaction: true });
  const body = async (tx: Transaction) => {
    tx.onCommit(nested.end);
    const attempt = { ...parts, tx, commit, intent: noIntent(), scope, usesHold: false };
    commit.intent = attempt.intent;
    for (const { call, isAwaited } of operations) {
      const pending = operate(call, attempt);
      if (isAwaited) await pending;
    }
  };
  const signal = hasSignal ? held?.hold.signal : undefined;
  const expects = ['check-failed', 'name-taken', 'fence-lost'];
  const call = { name: 'transact', span: world.beginSpan(scope), expects };
  try {
    await world.calls.make(call, () =>
      parts.shop.transact(body, { signal }).catch((error: unknown) => {
        nested.end();
        // Its hold may have ended for any reason but its own release, and `Tenures` judges those.
        const isOver = signal?.aborted === true || held?.hold.ended !== undefined;
        const releases = world.commits.filter(({ releases }) => held && releases === held.hold);
        const isOwn = releases.length === 1 && releases[0] === commit;
        if (isOver && !(isOwn && `${error}`.includes('a transaction released it'))) {
          expects.push('hold-ended', 'closed');
        }
        throw error;
      }),
    );
    commit.outcome = 'committed';
    for (const tenure of held?.tenures ?? []) tenure.releasers.delete(commit);
  } catch (error) {
    if (!world.library.isHoldfastError(error, 'outcome-unknown')) commit.outcome = 'failed';
    throw error;
  }
}

function noIntent(): Intent {
  return { items: [], claimsName: false, takesNumber: false, isDoomed: false };
}

/** One run of a transaction's function. */
interface Attempt extends ReturnType<typeof openShop> {
  readonly tx: Transaction;
  readonly commit: Commit;
  readonly intent: Intent;
  readonly scope: Scope;
  usesHold: boolean;
}

/** Leaves the library's own promises without a handler, as a forgotten `await` does. */
function operate(call: Operation['call'], attempt: Attempt): unknown {
  const { tx, intent, scope } = attempt;
  const { id } = attempt.commit;
  const newItem = () => {
    const item = { id: `${id}#${intent.items.length}` };
    intent.items.push(item.id);
    return item;
  };
  const putAfter = (pending: Promise<unknown>) => {
    const item = newItem();
    return pending.then(() => tx.put('items', item));
  };
  switch (call) {
    case 'put':
      return tx.put('items', newItem());
    case 'insert':
      return tx.insert('items', newItem());
    case 'get-then-put':
      return putAfter(tx.get('items', SHARED));
    case 'for-each':
      for (const item of [newItem(), newItem()]) scope.world.ownPromises.add(getAndPut(tx, item));
      return undefined;
    case 'true-check':
      return tx.check('items', SHARED, () => true);
    case 'false-check':
      intent.isDoomed = true;
      return tx.check('items', SHARED, () => false);
    case 'claim':
      if (intent.claimsName) return undefined;
      intent.claimsName = true;
      return tx.claim(attempt.users, NAME, { owner: id });
    case 'next':
      if (intent.takesNumber) return undefined;
      intent.takesNumber = true;
      return putAfter(tx.next(attempt.orders));
    case 'guard':
    case 'release':
      return useHold(call, attempt);
    case 'release-if-empty':
      return releaseIfEmpty(attempt);
    case 'sleep':
      return sleep(scope.instance.clock, 50);
    case 'throw':
      intent.isDoomed = true;
      throw new ProgramError('the transaction throws');
  }
}

async function getAndPut(tx: Transaction, item: object): Promise<void> {
  await tx.get('items', item);
  tx.put('items', item);
}

/** Releases in the first attempt alone, which a producer makes fail by filling the queue. */
function releaseIfEmpty(attempt: Attempt): Promise<void> | undefined {
  const { tx, commit } = attempt;
  const { library, auditor } = attempt.scope.world;
  const held = reserveHold(attempt);
  if (held === undefined) return undefined;
  const queue = { id: `${commit.id}/queue` };
  const releasing = Promise.resolve(tx.get('items', queue)).then(async (job) => {
    if (job !== undefined) return;
    // Without a key, the call would be refused as a part of the transaction around it.
    const { shop } = openShop(library, auditor);
    await shop.transact((other) => other.put('items', queue), { key: queue.id });
    commit.releases = held.hold;
    for (const tenure of held.tenures) {
      tenure.releasers.add(commit);
      tenure.stopSignal = held.hold.signal;
    }
    tx.release(held.hold as Hold);
  });
  // If nothing awaits it, the release comes too late, and its error is the program's to handle.
  attempt.scope.world.ownPromises.add(releasing);
  return releasing;
}

/** Returns the innermost hold, unless the attempt has used it. `test/models` tries repeated steps. */
function reserveHold(attempt: Attempt): Scope['held'] {
  const { held } = attempt.scope;
  if (held?.resource === undefined || held.resource === 'a+b' || attempt.usesHold) return undefined;
  attempt.usesHold = true;
  return held;
}

function useHold(call: 'guard' | 'release', attempt: Attempt): void {
  const { world } = attempt.scope;
  const held = reserveHold(attempt);
  if (held === undefined) return;
  if (call === 'release') {
    attempt.commit.releases = held.hold;
    for (const tenure of held.tenures) world.tenures.end(tenure);
  }
  attempt.tx[call](held.hold as Hold);
}

/** Reads what the transactions of a run have left in the table. */
export async function readStored({ library, auditor, commits }: World): Promise<Stored> {
  const { shop, users, orders } = openShop(library, auditor);
  const items = new Set<string>();
  for (const id of commits.flatMap(({ intent }) => intent.items)) {
    const [item] = await shop.read([['items', { id }]]);
    if (item !== undefined) items.add(id);
  }
  const { value: next } = await shop.transact((tx) => tx.next(orders));
  return { items, nameOwner: (await users.resolve(NAME))?.owner, numbersTaken: next - 1 };
}
