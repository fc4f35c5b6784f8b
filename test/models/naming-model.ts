/** What names, a sequence and slots should return on a healthy table, without any table. */
import type { ClaimOptions } from '../../lib/naming/index.ts';

/** Spellings, each with its normalized form. Written out, so that the library can't define them. */
export const FORMS = {
  red: 'red',
  ' RED ': 'red',
  'red alpha': 'red alpha',
  'Red\u00a0 Alpha': 'red alpha',
  redwood: 'redwood',
  Straße: 'strasse',
  ＳＴＲＡＳＳＥ: 'strasse',
  '=#': '=#',
  ['x'.repeat(512)]: 'x'.repeat(512),
} as Readonly<Record<string, string>>;

export const PREFIXES = {
  '': '',
  ' ': '',
  RED: 'red',
  'red ': 'red ',
  ' red\u3000 ': 'red ',
  Straß: 'strass',
  '=': '=',
} as Readonly<Record<string, string>>;

export const SLOTS = 4;

/** A claim, or a name that is only kept for its former owner. */
interface Claim {
  readonly owner: string;
  readonly name?: string;
  /** True if it ends when time passes. */
  readonly isLeased: boolean;
  /** The slot with which it ends. */
  readonly under?: object | undefined;
}

export class NamingModel {
  /** Holders of the slots, by number. */
  readonly slots: ({ readonly process: number } | undefined)[] = Array(SLOTS).fill(undefined);
  readonly #claims = new Map<string, Claim>();
  readonly #ended = new Set<Claim>();
  readonly #numbers = new Set<number>();
  /** Smallest number that each process may still get. */
  readonly #floors = new Map<number, number>();
  /** Smallest number of any new block. */
  #frontier = 1;

  claim(
    spelling: string,
    claim: Claim,
    { shorten }: Pick<ClaimOptions, 'shorten'>,
  ): string | undefined {
    const kept = this.#kept(spelling);
    if (kept !== undefined && kept.owner !== claim.owner) return 'name-taken';
    const name = kept?.name ?? spelling.trim();
    const addsEnd =
      (claim.isLeased && !kept?.isLeased) || (claim.under && claim.under !== kept?.under);
    const isPermanent = !kept?.isLeased && !kept?.under;
    const keepsEnd = isPermanent && !shorten;
    const terms = kept !== undefined && addsEnd && keepsEnd ? kept : claim;
    this.#claims.set(FORMS[spelling] as string, { ...terms, name });
    return name;
  }

  /** An owner may also release a claim that has ended, until another owner takes the name. */
  release(
    spelling: string,
    owner: string,
    { isReserved }: { readonly isReserved: boolean },
  ): boolean {
    const form = FORMS[spelling] as string;
    const claim = this.#claims.get(form);
    if (claim?.owner !== owner || claim.name === undefined) return false;
    if (isReserved) this.#claims.set(form, { owner, isLeased: true });
    else this.#claims.delete(form);
    return true;
  }

  /** What can end a name's claim. */
  endsOf(spelling: string): { readonly lease: boolean; readonly hold: boolean } {
    const claim = this.#kept(spelling);
    return { lease: claim?.isLeased === true, hold: claim?.under !== undefined };
  }

  resolve(spelling: string): string | undefined {
    return this.#describe(FORMS[spelling] as string)[0];
  }

  list(prefix: string): string[] {
    const forms = [...this.#claims.keys()].filter((form) => form.startsWith(`${PREFIXES[prefix]}`));
    return forms.sort().flatMap((form) => this.#describe(form));
  }

  acquire(process: number): number | 'slots-full' {
    const number = this.slots.indexOf(undefined);
    if (number < 0) return 'slots-full';
    this.slots[number] = { process };
    return number;
  }

  /** True if a process may get these numbers: they are new, and rise. */
  take(process: number, numbers: readonly number[]): boolean {
    return numbers.every((number) => {
      const isRight = number >= (this.#floors.get(process) ?? this.#frontier);
      const isNew = !this.#numbers.has(number);
      this.#numbers.add(number);
      this.#floors.set(process, number + 1);
      this.#frontier = Math.max(this.#frontier, number + 1);
      return isRight && isNew;
    });
  }

  /** True if a transaction may get these numbers: above all earlier ones, and without a gap. */
  takeGapless(numbers: readonly number[]): boolean {
    const [first = 0] = numbers;
    this.#floors.delete(-1);
    return this.take(-1, numbers) && numbers.every((number, index) => number === first + index);
  }

  advanceTo(process: number, number: number): void {
    this.#frontier = Math.max(this.#frontier, number);
    const floor = this.#floors.get(process);
    if (floor !== undefined) this.#floors.set(process, Math.max(floor, number));
  }

  /** The process has closed, or died a lease ago. */
  end(process: number): void {
    this.#floors.delete(process);
    for (const [number, slot] of this.slots.entries()) {
      if (slot?.process === process) this.slots[number] = undefined;
    }
  }

  passLeases(): void {
    for (const claim of this.#claims.values()) if (claim.isLeased) this.#ended.add(claim);
  }

  #kept(spellingOrForm: string): Claim | undefined {
    const claim = this.#claims.get(FORMS[spellingOrForm] ?? spellingOrForm);
    if (claim === undefined || this.#ended.has(claim)) return undefined;
    return !claim.under || this.slots.some((slot) => slot === claim.under) ? claim : undefined;
  }

  #describe(form: string): string[] {
    const claim = this.#kept(form);
    return claim?.name === undefined ? [] : [`${claim.name} of ${claim.owner}`];
  }
}
