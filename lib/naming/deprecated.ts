import type { JoiningStep } from '../core/runtime/joining.ts';
import { checkObserveOptions, type ObserveOptions } from '../core/runtime/options.ts';
import type { Runtime } from '../core/runtime/runtime.ts';
import { deriveAbort } from '../core/util/abort.ts';
import { sleep } from '../core/util/clock.ts';
import { InvalidArgumentError } from '../core/util/errors.ts';
import { checkWhole, type WaitOptions } from '../core/util/option-checks.ts';
import { NameTakenError } from './errors.ts';
import type { ClaimOptions, NamedEntry, ReleaseNameOptions } from './name-entry.ts';

/** @deprecated Use the option `slotBits`. */
export interface IdBits {
  /** 32 to 48. */
  readonly time: number;
  /** 1 to 16. */
  readonly slot: number;
  /** 1 to 15. */
  readonly sequence: number;
}

/** @deprecated Use `Ids.decode`. */
export interface IdLayout extends IdBits {
  readonly epochMs: number;
}

// Version 0.1.0 issued string ids in base 32, and new ids must sort after those.
/** With either option, string ids are in base 32. */
export interface DeprecatedIdOptions {
  /** @deprecated Only for names that already have ids of this layout. Otherwise, use `slotBits`. */
  readonly bits?: IdBits | undefined;
  /** @deprecated Only for names that already have ids of this layout. Start of the timestamps. */
  readonly epochMs?: number | undefined;
}

export interface DeprecatedSequenceOptions {
  /** @deprecated Leave it out: the size of blocks follows the demand. */
  readonly blockMin?: number | undefined;
  /** @deprecated Leave it out, or use `tx.next(sequence)` to avoid gaps. */
  readonly blockMax?: number | undefined;
}

/** @deprecated Use `Transaction`. */
export interface TransactionHandle {
  next(sequence: { joining(): JoiningStep<number> }): Promise<number>;
}

/** @deprecated Result of `Names.watch`. */
export interface NameChange {
  readonly kind: 'claimed' | 'changed' | 'gone';
  readonly entry: NamedEntry;
}

/** Applies the options to the usual layout, whose total width they must not exceed. */
export function customLayout(
  usual: IdLayout,
  options: DeprecatedIdOptions & { readonly slotBits?: unknown },
): IdLayout {
  const { bits, epochMs = usual.epochMs, slotBits } = options;
  checkWhole('epochMs', epochMs, 0, Number.MAX_SAFE_INTEGER);
  if (bits === undefined) return { ...usual, epochMs };
  if (slotBits !== undefined)
    throw new InvalidArgumentError('slotBits', 'undefined, because `bits` is set', slotBits);
  checkWhole('bits.time', bits?.time, 32, 48);
  checkWhole('bits.slot', bits.slot, 1, 16);
  checkWhole('bits.sequence', bits.sequence, 1, 15);
  if (totalBits(bits) > totalBits(usual)) {
    throw new InvalidArgumentError('bits', `at most ${totalBits(usual)} in all`, totalBits(bits));
  }
  return { time: bits.time, slot: bits.slot, sequence: bits.sequence, epochMs };
}

export function totalBits({ time, slot, sequence }: IdBits): number {
  return time + slot + sequence;
}

/** Has at most 13 digits, so it can't be mistaken for the 16 hexadecimal ones. */
export function toBase32(bits: IdBits, id: bigint): string {
  return id.toString(32).padStart(Math.ceil(totalBits(bits) / 5), '0');
}

export function fromBase32(bits: IdBits, text: string): bigint | undefined {
  if (text.length !== toBase32(bits, 0n).length || !/^[0-9a-v]+$/.test(text)) return undefined;
  return [...text].reduce((sum, digit) => sum * 32n + BigInt(Number.parseInt(digit, 32)), 0n);
}

/** Returns a function that keeps the size of a block within the options. */
export function blockLimiter(options: DeprecatedSequenceOptions): (size: number) => number {
  const { blockMin = 1, blockMax = 1_000_000 } = options;
  checkWhole('blockMin', blockMin, 1, 1_000_000);
  checkWhole('blockMax', blockMax, blockMin, 1_000_000);
  return (size) => Math.min(blockMax, Math.max(blockMin, size));
}

/** Lets `for await` read a promised list. */
export function alsoIterable<Entry>(
  list: Promise<readonly Entry[]>,
): Promise<readonly Entry[]> & AsyncIterable<Entry> {
  return Object.assign(list, {
    async *[Symbol.asyncIterator]() {
      yield* await list;
    },
  });
}

/** The calls of `Names` that the deprecated ones are made of. */
interface NameCalls {
  readonly scope: string;
  resolve(name: string, options: WaitOptions): Promise<NamedEntry | undefined>;
  release(name: string, options: ReleaseNameOptions): Promise<unknown>;
  list(): Promise<readonly NamedEntry[]>;
}

/** @param claim replaces the spelling of a name that the owner has already */
export async function renameClaim(
  names: NameCalls,
  claim: (name: string, options: ClaimOptions) => Promise<NamedEntry>,
  from: string,
  to: string,
  options: ReleaseNameOptions,
): Promise<NamedEntry> {
  const { owner, timeoutMs, signal } = options;
  const wait = { timeoutMs, signal };
  const old = await names.resolve(from, wait);
  if (old?.owner !== owner) {
    // An earlier call may have finished, and lost only its response.
    const target = await names.resolve(to, wait);
    if (target?.owner === owner) return target;
    throw new NameTakenError(names.scope, from, 'does not belong to this owner');
  }
  if (old.hold !== undefined) {
    throw new InvalidArgumentError(
      'from',
      'a name that is not claimed `under` a hold: use claim() and release()',
      from,
    );
  }
  const entry = await claim(to, { owner, meta: old.meta, ...wait });
  if (entry.form !== old.form) await names.release(from, options);
  return entry;
}

export async function* watchNames(
  names: NameCalls,
  { client, scope: { stopping } }: Runtime,
  options: ObserveOptions,
): AsyncGenerator<NameChange> {
  checkObserveOptions(options);
  const { pollMs = 1_000, signal } = options;
  let known = new Map<string, NamedEntry>();
  while (signal?.aborted !== true) {
    const present = new Map((await names.list()).map((entry) => [entry.form, entry]));
    for (const [form, entry] of known) if (!present.has(form)) yield { kind: 'gone', entry };
    for (const [form, entry] of present) {
      if (JSON.stringify(known.get(form)) === JSON.stringify(entry)) continue;
      yield { kind: known.has(form) ? 'changed' : 'claimed', entry };
    }
    known = present;
    const stop = deriveAbort(signal, stopping);
    await sleep(client.clock, pollMs, stop.signal);
    stop.dispose();
    stopping.throwIfAborted();
  }
}
