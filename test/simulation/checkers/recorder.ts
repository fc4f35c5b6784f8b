import type { History, Operation } from './history.ts';
import { completed, unknown } from './history.ts';

/** A pending operation. Report its end once. Without an end, its outcome is unknown. */
export interface PendingOperation<Output> {
  /** Call this with the response. */
  returned(output: Output): void;
  /** Call this if the operation certainly has no effect. It is removed from the history. */
  hadNoEffect(): void;
}

/** Returns a clock that gives each event a unique time. For histories from one thread. */
export function eventCounter(): () => number {
  let events = 0;
  return () => {
    events += 1;
    return events;
  };
}

/** Records a history. */
export class HistoryRecorder<Input, Output> {
  readonly #now: () => number;
  readonly #operations = new Map<number, Operation<Input, Output>>();
  #calls = 0;

  constructor(now: () => number = eventCounter()) {
    this.#now = now;
  }

  /** Call this *before* sending the request, or concurrent operations would look sequential. */
  call(process: string, input: Input): PendingOperation<Output> {
    const number = this.#calls;
    const calledAt = this.#now();
    this.#calls += 1;
    this.#operations.set(number, unknown(process, calledAt, input));
    return {
      returned: (output) => {
        this.#end(number);
        this.#operations.set(number, completed(process, calledAt, this.#now(), input, output));
      },
      hadNoEffect: () => {
        this.#end(number);
        this.#operations.delete(number);
      },
    };
  }

  /** All operations so far. Pending ones are unknown. */
  history(): History<Input, Output> {
    return [...this.#operations.values()];
  }

  #end(number: number): void {
    if (this.#operations.get(number)?.kind === 'unknown') return;
    throw new Error(`operation ${number} has ended twice: the recorder is used wrongly`);
  }
}
