import { Graph } from './graph.ts';
import { groupBy } from './group-by.ts';
import { precedes } from './history.ts';
import { foreignValues, keysOf, type ListTransaction } from './list-append.ts';
import type { ListFacts } from './list-facts.ts';

/** Reason why a transaction must come before another one. */
export type Dependency =
  /** It appended the previous value. */
  | { readonly kind: 'ww'; readonly key: string; readonly before: number; readonly after: number }
  /** The other one read its value. */
  | { readonly kind: 'wr'; readonly key: string; readonly value: number }
  /** It read the list before the other one appended to it. */
  | { readonly kind: 'rw'; readonly key: string; readonly after: number }
  /** It had returned before the other one was called. */
  | { readonly kind: 'real-time'; readonly key: string | undefined };

/**
 * Transactions whose order must respect real time. DynamoDB guarantees this `per-item` only. With
 * `all`, the check is for strict serializability.
 */
export type RealTime = 'none' | 'per-item' | 'all';

/** Dependencies between committed transactions, numbered as in `facts.committed`. */
export function dependencyGraph(facts: ListFacts, realTime: RealTime): Graph<Dependency> {
  const graph = new Graph<Dependency>(facts.committed.length);
  const numbers = new Map(facts.committed.map((transaction, number) => [transaction, number]));
  const connect = (from: ListTransaction, to: ListTransaction, label: Dependency) => {
    const [first, second] = [numbers.get(from), numbers.get(to)];
    if (first !== undefined && second !== undefined) graph.add(first, second, label);
  };
  const successors = new Successors(facts);
  connectAppends(facts, successors, connect);
  connectReads(facts, successors, connect);
  if (realTime === 'all') connectRealTime(facts.committed, undefined, connect);
  if (realTime === 'per-item') {
    const uses = facts.committed.flatMap((user) => [...keysOf(user)].map((key) => ({ key, user })));
    for (const [key, group] of groupBy(uses, (use) => use.key)) {
      const users = group.map(({ user }) => user);
      connectRealTime(users, key, connect);
    }
  }
  return graph;
}

type Connect = (from: ListTransaction, to: ListTransaction, label: Dependency) => void;

/** Values that can directly follow a state of a list. */
class Successors {
  readonly #orders: ReadonlyMap<string, readonly number[]>;
  readonly #unread = new Map<string, number[]>();

  constructor({ committed, orders }: ListFacts) {
    this.#orders = orders;
    const read = new Map([...orders].map(([key, values]) => [key, new Set(values)]));
    for (const { operations } of committed) {
      for (const operation of operations) {
        if (operation.kind === 'read' || read.get(operation.key)?.has(operation.value)) continue;
        const unread = this.#unread.get(operation.key);
        if (unread === undefined) this.#unread.set(operation.key, [operation.value]);
        else unread.push(operation.value);
      }
    }
  }

  /**
   * Values that can come after the first `length` ones. Committed values that were never read come
   * after all others, in an unknown order, so each of them is possible.
   */
  after(key: string, length: number): readonly number[] {
    const next = this.#orders.get(key)?.[length];
    return next === undefined ? (this.#unread.get(key) ?? []) : [next];
  }
}

function connectAppends(facts: ListFacts, successors: Successors, connect: Connect): void {
  for (const [key, order] of facts.orders) {
    for (const [index, before] of order.entries()) {
      const first = facts.writerOf(key, before);
      for (const after of successors.after(key, index + 1)) {
        const second = facts.writerOf(key, after);
        if (first !== undefined && second !== undefined) {
          connect(first, second, { kind: 'ww', key, before, after });
        }
      }
    }
  }
}

function connectReads(facts: ListFacts, successors: Successors, connect: Connect): void {
  for (const { reader, read } of facts.reads) {
    const { key } = read;
    const seen = foreignValues(reader, read);
    const value = seen.at(-1);
    const writer = value === undefined ? undefined : facts.writerOf(key, value);
    if (value !== undefined && writer !== undefined) {
      connect(writer, reader, { kind: 'wr', key, value });
    }
    for (const after of successors.after(key, seen.length)) {
      const overwriter = facts.writerOf(key, after);
      if (overwriter !== undefined) connect(reader, overwriter, { kind: 'rw', key, after });
    }
  }
}

/**
 * Connects transactions that ended before others began, without redundant edges. The frontier has
 * the ended transactions that no other ended one comes after. It is never larger than the number of
 * clients, so this takes near linear time.
 */
function connectRealTime(
  transactions: readonly ListTransaction[],
  key: string | undefined,
  connect: Connect,
): void {
  const byCall = transactions.toSorted((a, b) => a.calledAt - b.calledAt);
  const byReturn = transactions.toSorted((a, b) => a.returnedAt - b.returnedAt);
  let frontier: ListTransaction[] = [];
  let returned = 0;
  for (const transaction of byCall) {
    for (let over = byReturn[returned]; over !== undefined; over = byReturn[returned]) {
      if (!precedes(over, transaction)) break;
      const { calledAt } = over;
      frontier = frontier.filter(({ returnedAt }) => returnedAt >= calledAt);
      frontier.push(over);
      returned += 1;
    }
    for (const before of frontier) connect(before, transaction, { kind: 'real-time', key });
  }
}
