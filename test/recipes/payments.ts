/** What the recipes for payments talk to: a payment provider, and the shop's own orders. */
import type { VirtualEnvironment, VirtualTable } from '../../lib/testing/index.ts';

export interface Charge {
  readonly id: string;
  readonly key: string;
  readonly cents: number;
  readonly declined: boolean;
  readonly atMs: number;
  isRefunded: boolean;
}

export interface ProviderOptions {
  /** Time for which the provider answers a repeated idempotency key with the first charge. */
  readonly keysMs: number;
  /** Time until the provider's search lists a charge. */
  readonly searchLagMs: number;
}

type Step = 'find' | 'charge' | 'markPaid' | 'undo';
/** A `dropped` request has no effect. A `lost` one has, but its caller gets an error too. */
export type Luck = 'fine' | 'dropped' | 'lost';

const TRAVEL_MS = 500;

/** The provider's charges and the shop's paid orders, both by the key of `once`. */
export class Payments {
  readonly paid = new Set<string>();
  /** Keys whose card the provider declines at the moment. */
  readonly withoutFunds = new Set<string>();
  luck: (step: Step) => Luck = () => 'fine';
  readonly #charges: Charge[] = [];
  readonly #table: VirtualTable;
  readonly #options: ProviderOptions;

  constructor(table: VirtualTable, options: ProviderOptions) {
    this.#table = table;
    this.#options = options;
  }

  /** Returns the charges that took money, even if they were refunded. */
  chargesOf(key: string): Charge[] {
    return this.#charges.filter((charge) => charge.key === key && !charge.declined);
  }

  /** Returns the newest charge that the provider's search lists. */
  search(key: string): Charge | undefined {
    return this.#listed(key).at(-1);
  }

  /** Returns one process's versions of the stand-ins that the recipes declare. */
  standIns({ sleep }: Pick<VirtualEnvironment, 'sleep'>) {
    const request = async <Result>(step: Step, effect: () => Result, signal?: AbortSignal) => {
      signal?.throwIfAborted();
      const luck = this.luck(step);
      const result = luck === 'dropped' ? undefined : effect();
      await sleep(TRAVEL_MS, signal);
      signal?.throwIfAborted();
      if (luck !== 'fine') throw new Error('socket hang up');
      return result as Result;
    };
    const provider = {
      find: (key: string, signal: AbortSignal) => request('find', () => this.search(key), signal),
      charge: (key: string, cents: number, signal: AbortSignal) =>
        request('charge', () => this.#charge(key, cents), signal),
    };
    const respond = (charge: Charge) => ({ statusCode: charge.declined ? 402 : 201 });
    return {
      provider,
      markPaid: (order: string) => request('markPaid', () => this.paid.add(`payment/${order}`)),
      isCompleted: (key: string) => this.paid.has(key),
      undo: (key: string) => request('undo', () => this.#undo(key)),
      charge: async (body: string | { cents: number }, key: string, signal: AbortSignal) => {
        const { cents } = typeof body === 'string' ? JSON.parse(body) : body;
        return respond(await provider.charge(key, cents, signal));
      },
      findCharge: async (key: string, signal: AbortSignal) => {
        const found = await provider.find(key, signal);
        return found && respond(found);
      },
    };
  }

  #charge(key: string, cents: number): Charge {
    const atMs = this.#table.clock.monotonicMs();
    const known = this.#charges.find(
      (charge) => charge.key === key && atMs < charge.atMs + this.#options.keysMs,
    );
    if (known !== undefined && known.cents !== cents) throw new Error('the key has another amount');
    if (known !== undefined) return known;
    const id = `charge-${this.#charges.length}`;
    const declined = this.withoutFunds.has(key);
    const charge = { id, key, cents, declined, atMs, isRefunded: false };
    this.#charges.push(charge);
    return charge;
  }

  #undo(key: string): void {
    for (const charge of this.#listed(key)) charge.isRefunded = true;
    this.paid.delete(key);
  }

  #listed(key: string): Charge[] {
    const untilMs = this.#table.clock.monotonicMs() - this.#options.searchLagMs;
    return this.#charges.filter((charge) => charge.key === key && charge.atMs <= untilMs);
  }
}
