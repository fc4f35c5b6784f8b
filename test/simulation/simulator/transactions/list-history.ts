import {
  append,
  type ListOperation,
  type ListTransaction,
  read,
} from '../../checkers/list-append.ts';
import { checkSerializable } from '../../checkers/serializable.ts';

/**
 * A call of a client. Calls with the same purpose must take effect only once in total, even if
 * several clients make them.
 */
export interface Call {
  readonly purpose: string;
  readonly isAlive: () => boolean;
  readonly attempts: Attempt[];
  /** Attempts for the same purpose that had ended when the call began. */
  readonly before: readonly Attempt[];
  hasEnded: boolean;
}

/** A single run of a transaction's function. */
export class Attempt implements ListTransaction {
  readonly call: Call;
  readonly number: number;
  readonly calledAt: number;
  returnedAt = Number.POSITIVE_INFINITY;
  outcome: ListTransaction['outcome'] = 'unknown';
  operations: readonly ListOperation[] = [];

  constructor(call: Call, number: number, calledAt: number) {
    this.call = call;
    this.number = number;
    this.calledAt = calledAt;
  }

  get id(): string {
    return `${this.call.purpose}/${this.number}`;
  }

  read(key: string, values: readonly number[]): void {
    this.operations = [...this.operations, read(key, ...values)];
  }

  append(key: string, value: number): void {
    this.operations = [...this.operations, append(key, value)];
  }
}

/** Return value of a transaction's function. */
export type Attempted = Pick<Attempt, 'number' | 'operations'>;

/**
 * History of transactions that read lists and append to them. Each attempt appends unique values,
 * so the final order of values tells the order of the transactions.
 */
export class ListHistory {
  readonly #attempts: Attempt[] = [];
  readonly #byPurpose = new Map<string, Attempt[]>();
  #events = 0;

  call(purpose: string, isAlive: () => boolean = () => true): Call {
    const isOver = ({ call }: Attempt) => call.hasEnded || !call.isAlive();
    const before = this.#for(purpose).filter(isOver);
    return { purpose, isAlive, before, attempts: [], hasEnded: false };
  }

  begin(call: Call): Attempt {
    const attempt = new Attempt(call, this.#attempts.length, this.#now());
    for (const attempts of [this.#attempts, this.#for(call.purpose), call.attempts]) {
      attempts.push(attempt);
    }
    return attempt;
  }

  /** The call reported that this attempt, its own or that of another call, took effect. */
  commit(call: Call, { number, operations }: Attempted): void {
    call.hasEnded = true;
    for (const attempt of this.#for(call.purpose)) {
      if (attempt.number !== number) {
        attempt.outcome = 'aborted';
        continue;
      }
      attempt.outcome = 'committed';
      attempt.operations = operations;
      attempt.returnedAt = Math.min(attempt.returnedAt, this.#now());
    }
  }

  /** The call reported that none of its attempts took or will take effect. */
  abort(call: Call): void {
    call.hasEnded = true;
    for (const attempt of [...call.attempts, ...call.before]) attempt.outcome = 'aborted';
  }

  /** Descriptions of all problems. `left` has the final values of all lists. */
  problems(left: readonly number[]): readonly string[] {
    const verdict = checkSerializable(this.#attempts, { realTime: 'all' });
    if (!verdict.ok) return [`${verdict.anomaly}: ${verdict.explanation}`];
    const values = new Set(left);
    const isLeft = ({ operations }: Attempt) => {
      return operations.some((each) => each.kind === 'append' && values.has(each.value));
    };
    return [...this.#byPurpose].flatMap(([purpose, attempts]) => {
      return attempts.filter(isLeft).length > 1 ? [`${purpose} has taken effect twice`] : [];
    });
  }

  /** Counts events, which gives them a more reliable order than a clock. */
  #now(): number {
    this.#events += 1;
    return this.#events;
  }

  #for(purpose: string): Attempt[] {
    const attempts = this.#byPurpose.get(purpose) ?? [];
    this.#byPurpose.set(purpose, attempts);
    return attempts;
  }
}
