import type { Library } from '../../mutation/load.ts';
import { canRun, NEVER, type Span } from './lifetimes.ts';
import type { Verdict } from './verdict.ts';

/** Thrown by the programs themselves. */
export class ProgramError extends Error {}

export interface Call {
  readonly name: string;
  readonly span: Span;
  /** Codes of the errors that it may have even in a healthy process. */
  readonly expects?: readonly string[];
  readonly timeoutMs?: number | undefined;
  /** The `timeoutMs` of a call that waits only for the table, and so blames the table. */
  readonly writeTimeoutMs?: number | undefined;
  /** True if the wrapper may end it like the hold from `acquire()` that it asks for or uses. */
  readonly isForgettable?: boolean;
}

/** Checks that every call of the library settles, and fails only for a reason. */
export class Calls {
  readonly #all: Call[] = [];
  readonly #verdict: Verdict;
  readonly #library: Library;
  /** Errors that came out of callbacks, and which calls only pass on. */
  readonly #thrown = new Set<unknown>();

  constructor(verdict: Verdict, library: Library) {
    this.#verdict = verdict;
    this.#library = library;
  }

  async make<Result>(call: Call, start: () => Promise<Result>): Promise<Result> {
    this.#all.push(call);
    call.span.instance.running += 1;
    try {
      const result = await start();
      this.#verdict.count(`${call.name} returns`);
      return result;
    } catch (error) {
      if (!this.#isExplained(call, error)) {
        const what = `${call.name} of ${call.span.instance.host.label} threw ${error}`;
        this.#verdict.fail('interruption', `${what}, for no reason`);
      }
      throw error;
    } finally {
      call.span.instance.running -= 1;
      call.span.endedAtMs = this.#verdict.nowMs;
    }
  }

  noteThrown(error: unknown): void {
    this.#thrown.add(error);
  }

  /** Drops the errors, whose stack traces keep the holds of their functions in memory. */
  forget(): void {
    this.#thrown.clear();
  }

  checkSettled(): void {
    for (const { name, span } of this.#all) {
      if (span.endedAtMs !== NEVER || !canRun(span.instance)) continue;
      this.#verdict.fail('settling', `${name} of ${span.instance.host.label} has not settled`);
    }
  }

  #isExplained(call: Call, error: unknown): boolean {
    const { name, span, expects, timeoutMs, writeTimeoutMs, isForgettable } = call;
    if (error instanceof ProgramError || this.#thrown.has(error)) return true;
    // Callers that waited for a run get a copy of its error.
    const isCopy = (each: unknown) => (each as Error).message === (error as Error).message;
    if (name === 'once' && [...this.#thrown].some(isCopy)) return true;
    if (!this.#library.isHoldfastError(error)) return false;
    const { nowMs } = this.#verdict;
    const { code } = error;
    this.#verdict.count(code);
    if (expects?.includes(code)) return true;
    const isTroubled = nowMs >= Math.min(span.renewedUntilMs, span.hurriedAtMs);
    const isStopped =
      nowMs >= Math.min(span.stoppableAtMs, isForgettable ? span.handlerEndedAtMs : NEVER);
    switch (code) {
      case 'acquire-timeout':
        return (
          nowMs >= Math.min(span.beganAtMs + (timeoutMs ?? NEVER) - 1, span.hurriedAtMs) ||
          isTroubled
        );
      case 'store-unavailable':
        return isTroubled || nowMs >= span.beganAtMs + (writeTimeoutMs ?? NEVER) - 1;
      case 'transaction-timeout':
        return isTroubled;
      case 'outcome-unknown':
      case 'closed':
      case 'hold-ended':
        return isStopped || isTroubled;
      case 'invalid-argument':
        // Outside an invocation, a hold needs a lease.
        return span.renewedUntilMs === 0 && error.message.includes('holdfast.handler()');
      default:
        return false;
    }
  }
}
