import { retryInTurn } from '../runtime/retry-turns.ts';
import type { Call } from '../scope/call.ts';
import type { Callback } from '../scope/callback.ts';
import { sameAttribute, sameAttributes } from '../table/attribute.ts';
import type {
  CancellationReason,
  Statement,
  TransactionResult,
  WriteStatement,
} from '../table/engine.ts';
import { isSetupMistake } from '../table/failure.ts';
import { RetryLoop } from '../table/retry-loop.ts';
import { raceAbort } from '../util/abort.ts';
import { describeValue, HoldfastError } from '../util/errors.ts';
import { invariant } from '../util/invariant.ts';
import { warn } from '../util/warn.ts';
import type { DeprecatedTransactOptions } from './deprecated.ts';
import { nameOf, OutcomeUnknownError, TransactionConflictError } from './errors.ts';
import type { Fences } from './fences.ts';
import { checkCount } from './limits.ts';
import { Marker } from './marker.ts';
import { readTogether, writeTogether } from './native.ts';
import { Pace } from './pace.ts';
import { PendingCalls } from './pending-calls.ts';
import type { Releases } from './releases.ts';
import { isContention, newId, readItem, send, throwFailure, writeAlone } from './requests.ts';
import { encodeResult } from './result.ts';
import {
  adoption,
  type Committed,
  contentOf,
  isLoneWrite,
  lacksVersion,
  type MarkerContent,
  type Row,
} from './rows.ts';
import type { TransactionRuntime } from './runtime.ts';
import { fencesAtRisk, statementsOf } from './statements.ts';
import type { Tables } from './tables.ts';
import type { Body } from './transaction.ts';
import { type Draft, Transaction } from './transaction.ts';

/**
 * Result of an attempt that did not throw. After a `conflict` the next one waits a moment. After
 * `again` it doesn't, because no other transaction was in the way.
 */
type Attempted<Value> = Committed<Value> | 'again' | 'conflict';

/** An attempt whose function has returned. */
type Returned<Value> = Pick<Draft, 'endings' | 'released' | 'afterCommit'> & {
  readonly value: Value;
};

export interface AttemptsParts<Value> extends Pick<DeprecatedTransactOptions, 'onRetry'> {
  readonly runtime: TransactionRuntime;
  readonly tables: Tables;
  readonly fences: Fences;
  readonly releases: Releases;
  readonly body: Body<Value>;
  readonly call: Call;
  readonly key: string | undefined;
  /** Hash of the payload that the key stands for. */
  readonly fingerprint: string | undefined;
  readonly maxAttempts: number;
}

/** Number of times that a commit is corrected and sent again without running the function. */
const CORRECTIONS_MAX = 3;

/** One call of `transact`: runs the function and commits, until that succeeds. */
export class Attempts<Value> {
  readonly #parts: AttemptsParts<Value> & { readonly signal: AbortSignal };
  readonly #id: string;
  readonly #marker: Marker;
  readonly #pace: Pace;
  /** True if requests with the marker may be under way. From then on, every request needs it. */
  #isOpen: boolean;
  /** True once the marker is known to refuse those that are still to come. */
  #isClosed = false;
  /** Attempts by number. Any of them may turn out to be the one that was applied. */
  readonly #returned = new Map<number, Returned<Value>>();
  /** The attempt that was applied. */
  #applied: Returned<Value> | undefined;
  /** Set while the function runs, which may be longer than the call if its signal aborts. */
  #running: Promise<unknown> | undefined;
  /** Reason why the last attempt failed, for the error message. */
  #obstacle = '';
  #comparesValues = true;

  constructor(parts: AttemptsParts<Value>) {
    const { runtime, key } = parts;
    this.#parts = { ...parts, signal: parts.call.signal };
    this.#id = newId(runtime);
    this.#pace = new Pace(runtime, parts.maxAttempts);
    this.#marker = new Marker(runtime, key ?? this.#id);
    // With a key, a request of another process may be under way from the start.
    this.#isOpen = key !== undefined;
  }

  /** @param callback stands for the call in the callbacks around it */
  async run(callback: Callback<unknown>): Promise<Committed<Value>> {
    const { call, releases, signal, key = this.#id } = this.#parts;
    const inDoubt = () =>
      this.#isOpen ? new OutcomeUnknownError(key, signal.reason) : signal.reason;
    let failure: unknown;
    try {
      return await call.finish(inDoubt, (late) => this.#decide(late));
    } catch (error) {
      failure = error;
      throw error;
    } finally {
      const settle = () => {
        const isInDoubt = this.#isOpen && !this.#isClosed && this.#applied === undefined;
        return releases.settle(this.#applied, { isInDoubt, failure });
      };
      // A function that is still running relies on its holds.
      if (this.#running === undefined) await settle();
      else callback.extendUntil(this.#running.then(settle));
    }
  }

  /** Runs the callbacks of the commit that {@link run} has returned. */
  async announce(committed: Committed<Value>): Promise<Committed<Value>> {
    const onCommitErrors = await runCallbacks(this.#applied?.afterCommit ?? []);
    return onCommitErrors.length === 0 ? committed : { ...committed, onCommitErrors };
  }

  async #decide(late: AbortSignal): Promise<Committed<Value>> {
    let committed: Committed<Value> | undefined;
    try {
      committed = await this.#repeat();
    } catch (error) {
      // Without this, the caller could hear "sold out" and then a late request places the order.
      committed = await this.#close(error, late);
      if (committed === undefined) throw error;
    }
    return committed;
  }

  async #repeat(): Promise<Committed<Value>> {
    const { runtime, signal, key, maxAttempts } = this.#parts;
    const earlier = key === undefined ? undefined : await this.#marker.read(signal);
    if (earlier !== undefined) return this.#found(earlier);
    const retry = new RetryLoop(runtime.client, 'transaction', {}, signal);
    let conflicts = 0;
    for (let attempt = 1; attempt <= maxAttempts; attempt += 1) {
      const run = () => this.#attempt(attempt);
      const result = await (conflicts === 0
        ? run()
        : retryInTurn(runtime, this.#obstacle, signal, run));
      if (typeof result === 'object') return result;
      if (this.#pace.isSpent) throw new TransactionConflictError(attempt, this.#obstacle);
      if (attempt < maxAttempts) this.#parts.onRetry?.({ attempts: attempt, item: this.#obstacle });
      if (result === 'conflict' && attempt < maxAttempts) {
        conflicts += 1;
        if (conflicts === 1) this.#endAtTimeout();
        const longestMs = this.#pace.nextPauseMs(conflicts);
        await retry.pause({ firstMs: longestMs, longestMs });
      }
      signal.throwIfAborted();
    }
    throw new TransactionConflictError(maxAttempts, this.#obstacle);
  }

  /** Once others are in the way, `timeoutMs` applies in full, without the time for a first attempt. */
  #endAtTimeout(): void {
    const { call } = this.#parts;
    const timeOut = () => call.abort(call.timedOut());
    if (call.leftMs === 0) timeOut();
    else call.onExpiry(timeOut);
  }

  async #attempt(attempt: number): Promise<Attempted<Value>> {
    const { runtime, tables, releases, body, signal, key, maxAttempts } = this.#parts;
    const read = (address: Row['address']) => readItem(runtime, address, signal);
    const calls = new PendingCalls(runtime.client.clock, signal);
    const assumesAbsence = attempt === 1 && maxAttempts > 1;
    const tx = new Transaction({ tables, calls, releases, read, assumesAbsence });
    const running = calls.run(() => body(tx));
    this.#running = Promise.allSettled([running]).then(() => {
      releases.replace(tx.end().endings);
      this.#running = undefined;
    });
    let value: Value;
    try {
      value = await raceAbort(running, signal);
    } catch (error) {
      // The function may have thrown because it saw half of another transaction.
      if (await this.#isOfOneMoment(this.#end(tx).rows)) throw error;
      return 'conflict';
    }
    const { rows, ...effects } = this.#end(tx);
    this.#returned.set(attempt, { value, ...effects });
    if (key === undefined && rows.every((row) => !(row.change ?? row.joined ?? row.added))) {
      if (!(await this.#isOfOneMoment(rows))) return 'conflict';
      // Perhaps nothing was left to write because an earlier attempt was applied after all.
      return (await this.#close()) ?? this.#committed(attempt);
    }
    const result = key === undefined ? undefined : encodeResult(value, warnOfMethods);
    if (rows.some(lacksVersion) && !(await this.#adopt(rows))) return 'conflict';
    const { fingerprint } = this.#parts;
    return this.#commit(rows, { run: this.#id, attempt, result, fingerprint });
  }

  #end(tx: Transaction): Draft {
    const draft = tx.end();
    this.#parts.releases.replace(draft.endings);
    checkCount(draft.rows);
    return draft;
  }

  /**
   * True if everything that the function read existed at the same moment. Even a single item is
   * read again, because a plain read can miss a transaction that DynamoDB is still applying.
   */
  async #isOfOneMoment(rows: readonly Row[]): Promise<boolean> {
    const read = rows.filter(({ seen }) => seen !== undefined);
    if (read.length === 0) return true;
    const addresses = read.map(({ address }) => address);
    const items = await readTogether(this.#parts.runtime, addresses, this.#parts.signal);
    const changed = read.find(({ seen }, index) => !sameAttributes(seen?.item, items[index]));
    if (changed !== undefined) this.#obstacle = nameOf(changed.address);
    return changed === undefined;
  }

  /**
   * Gives a version to the items that have none, and reads them again. Returns false if one has
   * changed. That can't be part of the commit: no condition notices an attribute that was added.
   */
  async #adopt(all: readonly Row[]): Promise<boolean> {
    const { runtime, signal } = this.#parts;
    const rows = all.filter(lacksVersion);
    const statements = rows.map(({ address }) => adoption(address, newId(runtime)));
    // The marker keeps a late copy from bringing back a version that others have removed.
    const marker = new Marker(runtime, newId(runtime)).put({ run: this.#id, attempt: 1 });
    const response = await this.#send([...statements, marker], rows);
    if (isRejected(response) && isLoneWrite(all)) {
      const statement = statements[0] as WriteStatement;
      const alone = await send(runtime, (engine, how) => engine.write(statement, how), signal);
      if ('failure' in alone) await this.#throwIfFatal(alone, rows);
    } else {
      await this.#throwIfFatal(response, rows);
    }
    const items = await Promise.all(rows.map(({ address }) => readItem(runtime, address, signal)));
    return rows.every((row, index) => {
      const item = items[index];
      const isSame = sameAttributes(item && contentOf(item), row.seen?.item);
      row.seen = { item };
      this.#obstacle = nameOf(row.address);
      return isSame && !lacksVersion(row);
    });
  }

  async #commit(
    rows: readonly Row[],
    ending: MarkerContent & { readonly attempt: number },
  ): Promise<Attempted<Value>> {
    for (let corrections = 0; corrections <= CORRECTIONS_MAX; corrections += 1) {
      const response = await this.#sendCommit(rows, ending);
      if (response.kind === 'applied') return this.#committed(ending.attempt);
      const reasons = response.kind === 'cancelled' ? response.reasons : [];
      const marker = reasons[rows.length];
      if (marker?.kind === 'refused') {
        const faster = this.#marker.learn(marker.item);
        return faster === undefined ? 'again' : this.#found(faster);
      }
      await this.#throwIfFatal(response, rows);
      const corrected = rows.filter((row, index) => this.#correct(row, reasons[index]));
      if (corrected.length > 0) continue;
      const next = this.#afterRefusal(rows, reasons);
      if (next === 'conflict') this.#pace.learn(rows, response);
      return next;
    }
    return 'conflict';
  }

  async #sendCommit(rows: readonly Row[], ending: MarkerContent): Promise<TransactionResult> {
    const { runtime, fences } = this.#parts;
    const marker = this.#marker.put(ending);
    const statements = statementsOf(rows, marker, {
      version: this.#id,
      fences,
      comparesValues: this.#comparesValues,
    });
    this.#parts.releases.stop();
    const wasOpen = this.#isOpen;
    this.#isOpen = true;
    const response = await this.#send(statements, rows);
    if (!isRejected(response)) return response;
    this.#isOpen = wasOpen;
    if (wasOpen || !isLoneWrite(rows)) return response;
    const alone = await writeAlone(runtime, statements[0] as WriteStatement, this.#id);
    if (alone.kind === 'applied' && !isUnsupported(response)) {
      const message =
        `table '${runtime.client.table}' is missing or denies access, so a one-item transaction ` +
        'can count twice if its request is repeated: create the table and allow PutItem on it';
      warn('HOLDFAST_NO_MARKER', message);
    }
    return alone;
  }

  /** Sends a request with a marker. */
  #send(statements: readonly Statement[], rows: readonly Row[]) {
    const { runtime, signal } = this.#parts;
    return writeTogether(
      runtime,
      statements,
      this.#addressesWithMarker(rows),
      signal,
      this.#pace.copiesOf(rows),
    );
  }

  #addressesWithMarker(rows: readonly Row[]): Row['address'][] {
    return [...rows.map(({ address }) => address), this.#marker.address];
  }

  /** Throws if a request failed for a reason that another attempt can't overcome. */
  async #throwIfFatal(response: TransactionResult, rows: readonly Row[]): Promise<void> {
    const { runtime, signal } = this.#parts;
    for (const part of response.kind === 'cancelled' ? response.reasons : [response]) {
      if (!('failure' in part)) continue;
      this.#obstacle = part.failure.message;
      if (isContention(part.failure)) continue;
      await throwFailure(runtime, part.failure, this.#addressesWithMarker(rows), signal);
    }
  }

  /** Learns from a refusal that has nothing to do with the function. Returns true if it was one. */
  #correct(row: Row, reason: CancellationReason | undefined): boolean {
    if (reason?.kind !== 'refused' || row.joined !== undefined) return false;
    const { seen, refusedBy: assumed } = row;
    if (seen === undefined) {
      row.refusedBy = reason.item;
      const fences = fencesAtRisk(row, this.#parts.fences);
      return fences.some((name) => !sameAttribute(assumed?.[name], reason.item?.[name]));
    }
    if (!this.#comparesValues || hasOwnCondition(row) || seen.item === undefined) return false;
    // Some emulators refuse an unchanged item, because they never find two lists or maps equal.
    this.#comparesValues = !sameAttributes(seen.item, reason.item);
    return !this.#comparesValues;
  }

  /** Decides how to go on after a commit was cancelled. Throws the error of a refused statement. */
  #afterRefusal(rows: readonly Row[], reasons: readonly CancellationReason[]): Attempted<Value> {
    const refusals = rows.flatMap((row, index) => {
      const reason = reasons[index];
      if (reason !== undefined && reason.kind !== 'none') this.#obstacle = nameOf(row.address);
      return reason?.kind === 'refused' ? [{ ...row, item: reason.item }] : [];
    });
    // The function may have built an added statement from a read that is out of date.
    const isOutdated =
      reasons.some(({ kind }) => kind === 'failed') ||
      refusals.some(({ seen, item }) => seen !== undefined && !sameAttributes(seen.item, item));
    for (const row of refusals) {
      const added = isOutdated || !hasOwnCondition(row) ? undefined : row.added;
      const error = (row.joined ?? added)?.refused?.(row.item);
      if (error !== undefined) throw error;
    }
    return refusals.some(({ seen }) => seen?.isAssumed) ? 'again' : 'conflict';
  }

  /** Returns the result of the attempt that was applied. */
  #committed(attempts: number): Committed<Value> {
    this.#applied = this.#returned.get(attempts);
    invariant(this.#applied !== undefined, 'an attempt is sent after its function has returned');
    return { value: this.#applied.value, id: this.#id, attempts, isReplay: false };
  }

  /** Returns the commit that a marker names: of this call or, with a key, of another one. */
  #found(commit: Committed<unknown>): Committed<Value> {
    if (commit.id === this.#id) return this.#committed(commit.attempts);
    // The marker of that commit refuses every request of this call.
    this.#isOpen = false;
    const [own, stored] = [this.#parts.fingerprint, this.#marker.fingerprint];
    if (own === undefined || stored === undefined || own === stored)
      return commit as Committed<Value>;
    const message =
      `transaction '${this.#parts.key}': the key was already used with another fingerprint. ` +
      'Use a new key for a new payload';
    throw new HoldfastError('fingerprint-mismatch', message);
  }

  /** Stops all requests that are under way. Returns the commit, if one of them was applied. */
  async #close(cause?: unknown, late?: AbortSignal): Promise<Committed<Value> | undefined> {
    if (!this.#isOpen) return undefined;
    const faster = await this.#marker.close(this.#id, cause, late);
    this.#isClosed = true;
    return faster && this.#found(faster);
  }
}

/** True if the table rejects all such requests, so that no copy of this one can be applied. */
function isRejected(response: TransactionResult & { readonly isInDoubt: boolean }): boolean {
  if (isUnsupported(response)) return true;
  return response.kind === 'failed' && isSetupMistake(response.failure) && !response.isInDoubt;
}

function hasOwnCondition({ added }: Row): boolean {
  return Boolean(added?.statement.condition);
}

function isUnsupported(response: TransactionResult): boolean {
  return response.kind === 'failed' && response.failure.reason === 'unsupported';
}

/** Runs the callbacks of a commit in order, and returns their errors. */
async function runCallbacks(callbacks: Draft['afterCommit']): Promise<unknown[]> {
  const errors: unknown[] = [];
  for (const callback of callbacks) {
    try {
      await callback();
    } catch (error) {
      errors.push(error);
      const text = (error as Partial<Error> | undefined)?.message ?? describeValue(error);
      warn(
        'HOLDFAST_ON_COMMIT_FAILED',
        `a transaction is committed, but its onCommit failed: ${text}`,
      );
    }
  }
  return errors;
}

function warnOfMethods(value: unknown): void {
  const message =
    `the result of a transaction with a key contains ${describeValue(value)}: a repeated call ` +
    'returns its data without its methods, so return plain data';
  warn('HOLDFAST_INSTANCE_AS_DATA', message);
}
