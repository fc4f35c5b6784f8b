import { findRecipe } from '../load.ts';
import { type Luck, Payments } from '../payments.ts';
import type { World } from '../world.ts';

type Pay = (order: string, cents: number) => Promise<string>;
export type Cancel = (
  key: string,
  result: unknown,
  options?: { force: boolean },
) => Promise<string>;

const startPay = findRecipe<Pay>(['pay', 'markPaid']);
const startCancel = findRecipe<Cancel>(['cancel', 'undo']);

/** The guide's `pay` and the reference's `cancel`, at a provider that soon forgets a key. */
export class PaymentService {
  static readonly KEYS_MS = 600_000;
  readonly payments: Payments;
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
    const options = { keysMs: PaymentService.KEYS_MS, searchLagMs: 60_000 };
    this.payments = new Payments(world.table, options);
  }

  /** Calls `pay` in a new process, and returns its result or its error as text. */
  async pay(order: string, chargeLuck: Luck = 'fine'): Promise<string> {
    this.payments.luck = (step) => (step === 'charge' ? chargeLuck : 'fine');
    const process = this.#world.process('shop');
    await using holdfast = process.holdfast;
    const pay = startPay({ holdfast, ...this.payments.standIns(process) });
    return await pay(order, 1_200).catch(String);
  }

  cancel(key: string, { force = false } = {}): Promise<string> {
    const process = this.#world.process('script');
    const cancel = startCancel({ holdfast: process.holdfast, ...this.payments.standIns(process) });
    return cancel(key, 'cancelled', { force });
  }

  /** Counts the charges that were not refunded. */
  countKept(key: string): number {
    return this.payments.chargesOf(key).filter(({ isRefunded }) => !isRefunded).length;
  }
}
