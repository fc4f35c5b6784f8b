import type { Engine } from '../../../../lib/core/table/engine.ts';
import { type Clock, sleep } from '../../../../lib/core/util/clock.ts';
import type { SeededRandom } from '../../../../lib/testing/seeded-random.ts';
import type { OutcomeUnknownError, Transaction } from '../../../../lib/transaction/index.ts';
import { type Attempt, type Attempted, type Call, ListHistory } from './list-history.ts';
import { type Client, ITEMS } from './process.ts';

const LISTS = ['x', 'y', 'z'] as const;

/** Thrown by functions that cancel their transaction. */
class GivenUp extends Error {}

export interface ListsOptions {
  /** True time, virtual or real. */
  readonly clock: Clock;
  /** Direct access to the tables, without faults. */
  readonly engine: Engine;
}

interface Found {
  readonly id: string;
  readonly values: readonly number[];
}

/**
 * Runs random transactions that read lists and append to them. Each attempt appends different
 * values, which reveals if two attempts take effect. Some have keys that several clients share. A
 * program without the library appends to the same lists.
 */
export class Lists {
  readonly #options: ListsOptions;
  readonly #history = new ListHistory();
  #appended = 0;
  #calls = 0;

  constructor(options: ListsOptions) {
    this.#options = options;
  }

  /** Returns the number of transactions that wrote something. */
  async step({ shop, clock, random, isAlive, isImpatient }: Client): Promise<0 | 1> {
    this.#calls += 1;
    // Only a few keys at a time, so that several clients use the same one.
    const name = `key-${Math.floor(this.#calls / 30)}-${random.integer(0, 2)}`;
    const key = random.chance(0.2) ? name : undefined;
    const call = this.#history.call(key ?? `call-${this.#calls}`, isAlive);
    const body = (tx: Transaction) => this.#visit(tx, this.#history.begin(call), random);
    try {
      const timeoutMs = random.chance(0.1) ? random.integer(1, 100) : undefined;
      const signal = isImpatient ? giveUpAfter(clock, random.between(0, 600)) : undefined;
      const { value, isReplay } = await shop.transact(body, {
        ...(key && { key }),
        timeoutMs,
        signal,
      });
      this.#history.commit(call, value);
      return !isReplay && value.operations.some(({ kind }) => kind === 'append') ? 1 : 0;
    } catch (error) {
      if (!isUnknown(error)) this.#history.abort(call);
      else if (error.key !== undefined) await this.#ask(shop, call, error.key);
      else call.hasEnded = true;
      if (error instanceof GivenUp) return 0;
      throw error;
    }
  }

  /** Appends to a list without the library. Changes, removes or ignores the version. */
  async stepOutside(random: SeededRandom): Promise<void> {
    const { engine, clock } = this.#options;
    const list = random.pick(LISTS);
    const call = this.#history.call(`outside-${this.#appended}`);
    const attempt = this.#history.begin(call);
    const value = this.#append(attempt, list);
    const homes = [...homesOf(list, random)];
    for (let id = homes.pop(); id !== undefined;) {
      const key = { id: { S: id } };
      const result = await engine.write({ ...this.#appendOutside(value, random), key });
      if (result.kind === 'applied') return this.#history.commit(call, attempt);
      if (result.kind === 'refused') id = homes.pop();
      else await sleep(clock, random.between(1, 10));
    }
    this.#history.abort(call);
  }

  #appendOutside(value: number, random: SeededRandom) {
    const append = 'SET #list = list_append(#list, :value)';
    const names = { '#list': 'list' };
    const values = { ':value': { L: [{ N: `${value}` }] } };
    const statement = {
      kind: 'update',
      table: ITEMS,
      condition: 'attribute_exists(#list)',
    } as const;
    if (random.chance(0.4)) return { ...statement, update: append, names, values };
    const stamped = { ...statement, names: { ...names, '#v': '_v' } };
    return random.chance(0.5)
      ? { ...stamped, update: `${append} REMOVE #v`, values }
      : {
          ...stamped,
          update: `${append}, #v = :v`,
          values: { ...values, ':v': { S: random.id().slice(0, 16) } },
        };
  }

  async problems({ shop }: Client): Promise<readonly string[]> {
    const call = this.#history.call('at last');
    const attempt = this.#history.begin(call);
    const homes = LISTS.flatMap((list) => [`${list}0`, `${list}1`]);
    const items = await shop.read(homes.map((id) => [ITEMS, { id }]));
    const left = items.map((item) => (item?.list ?? []) as readonly number[]);
    for (const [index, list] of LISTS.entries()) {
      const [values, other] = left.slice(2 * index, 2 * index + 2);
      attempt.read(list, [...(values ?? []), ...(other ?? [])]);
    }
    this.#history.commit(call, attempt);
    return this.#history.problems(left.flat());
  }

  /** Looks up the outcome of a call that ended without a certain result. */
  async #ask(shop: Client['shop'], call: Call, key: string): Promise<void> {
    const committed = await shop.outcome(key);
    if (committed === undefined) return this.#history.abort(call);
    const { value, attempts } = committed;
    this.#history.commit(call, (value ?? call.attempts[attempts - 1]) as Attempted);
  }

  async #visit(tx: Transaction, attempt: Attempt, random: SeededRandom): Promise<Attempted> {
    const lists = LISTS.filter(() => random.chance(0.5));
    for (const list of random.chance(0.5) ? lists : lists.toReversed()) {
      const found = await find(tx, list, attempt, random);
      if (random.chance(0.3)) continue;
      const values = [...(found?.values ?? []), this.#append(attempt, list)];
      await write(tx, list, found, values, random);
    }
    if (random.chance(0.05)) throw new GivenUp();
    const { number, operations } = attempt;
    return { number, operations };
  }

  #append(attempt: Attempt, list: string): number {
    this.#appended += 1;
    attempt.append(list, this.#appended);
    return this.#appended;
  }
}

function giveUpAfter(clock: Clock, delayMs: number): AbortSignal {
  const caller = new AbortController();
  clock.startTimer(delayMs, () => caller.abort(new GivenUp()));
  return caller.signal;
}

/** The two items for a list. It moves between them, so that items are deleted and recreated. */
function homesOf(list: string, random: SeededRandom): readonly string[] {
  const homes = [`${list}0`, `${list}1`];
  return random.chance(0.5) ? homes : homes.toReversed();
}

async function find(
  tx: Transaction,
  list: string,
  attempt: Attempt,
  random: SeededRandom,
): Promise<Found | undefined> {
  let found: Found | undefined;
  for (const id of homesOf(list, random)) {
    const item = await tx.get(ITEMS, { id });
    if (item === undefined) continue;
    found = { id, values: item.list as readonly number[] };
    attempt.read(list, found.values);
    // The other item should not exist, so check that only sometimes.
    if (random.chance(0.7)) return found;
  }
  if (found === undefined) attempt.read(list, []);
  return found;
}

async function write(
  tx: Transaction,
  list: string,
  found: Found | undefined,
  values: readonly number[],
  random: SeededRandom,
): Promise<void> {
  const place = { list: values };
  if (found !== undefined && random.chance(0.6)) {
    const { id } = found;
    if (random.chance(0.7)) tx.update(ITEMS, { id }, { set: place });
    else tx.put(ITEMS, { id, ...place });
    return;
  }
  const [home = ''] = homesOf(list, random).filter((id) => id !== found?.id);
  if (found !== undefined) tx.delete(ITEMS, { id: found.id });
  await tx.insert(ITEMS, { id: home, ...place });
}

function isUnknown(error: unknown): error is OutcomeUnknownError {
  return (error as { readonly code?: string }).code === 'outcome-unknown';
}
