import type { CloseReport, Hold } from '../../../lib/index.ts';
import { CLOSE_TIMEOUT_MS, type Instance, NEVER, type Span } from './lifetimes.ts';
import type { Resource } from './program.ts';
import type { Claim, Opened } from './resources.ts';
import type { Verdict } from './verdict.ts';

/** One run of a function to which the library has given a hold. */
export interface Callback {
  isRunning: boolean;
  /** When the last nested call began in its asynchronous context. */
  calledAtMs?: number;
}

/** The time for which a program relies on one hold, or on an export. */
export class Tenure {
  readonly hold: Hold | undefined;
  readonly claim: Claim;
  readonly span: Span;
  readonly beganAtMs: number;
  /** Callbacks that run under it: more than one after reentrant calls, none after `acquire()`. */
  readonly callbacks = new Set<Callback>();
  /** Calls that its callbacks have started, and that still rely on it. */
  readonly nestedCalls = new Set<{ noteReturn(tenure: Tenure, returned: Callback): void }>();
  /** The tenure that it was converted from, whose callback may still run. */
  origin: Tenure | undefined;
  /** The tenure that it was converted into. */
  successor: Tenure | undefined;
  /** True if the outermost callback has thrown. */
  hasThrown = false;
  /** True if its work has ended while the program still relied on a hold that it was converted into. */
  hasLeftConversion = false;
  /** The latest end that `remainingMs()` has promised. */
  promisedUntilMs = 0;
  /** End of its own outermost callback. */
  orphanedAtMs = NEVER;
  /** The caller's own way to abort the hold's signal. */
  stopSignal: AbortSignal | undefined;
  /** True once another has had its units. */
  isDisplaced = false;
  isExported = false;
  /** Transactions that may release it, because one of their attempts has asked for that. */
  readonly releasers = new Set<object>();

  constructor(hold: Hold | undefined, claim: Claim, span: Span, nowMs: number) {
    this.beganAtMs = nowMs;
    this.hold = hold;
    this.claim = claim;
    this.span = span;
  }

  get label(): string {
    return this.span.instance.host.label;
  }

  /** True if it runs in a callback, which the library can wait for. */
  get isVisible(): boolean {
    return this.callbacks.size + this.nestedCalls.size > 0 || this.origin?.isVisible === true;
  }

  get forgottenAtMs(): number {
    return this.isVisible || this.hold === undefined ? NEVER : this.span.forgottenAtMs;
  }

  /** End of the outermost callback. A converted hold is that callback's only if `using` throws. */
  get abandonedAtMs(): number {
    let first: Tenure = this;
    while (first.origin !== undefined) first = first.origin;
    const isReleasedByUsing = first === this || first.hasThrown || first.hasLeftConversion;
    return isReleasedByUsing ? first.orphanedAtMs : NEVER;
  }

  /** From then on, its lease may have run out. */
  get lapsesAtMs(): number {
    if (this.hold === undefined) return this.promisedUntilMs;
    const renewedUntilMs = Math.min(
      this.span.renewedUntilMs,
      this.abandonedAtMs + CLOSE_TIMEOUT_MS,
    );
    return Math.max(renewedUntilMs, this.promisedUntilMs);
  }
}

/**
 * Checks the rule that a hold is freed only when its work has ended, its lease has run out, or an
 * operator forces it. A callback that is frozen or killed has not ended: its writes may be in flight.
 */
export class Tenures {
  readonly #verdict: Verdict;
  readonly #explain: (resource: Resource) => ReturnType<Opened['explain']>;
  readonly #open = new Set<Tenure>();
  readonly #all: Tenure[] = [];
  /** Pairs of a label and a resource. A grant can be passed on, so its later holds end as well. */
  readonly #forced = new Set<string>();

  /** @param explain must read the table before any time passes */
  constructor(verdict: Verdict, explain: (resource: Resource) => ReturnType<Opened['explain']>) {
    this.#verdict = verdict;
    this.#explain = explain;
  }

  /** Starts relying on a hold, unless the program does so already. */
  begin(hold: Hold | undefined, claim: Claim, span: Span): Tenure {
    const known = this.#all.find(
      (each) => hold && each.hold === hold && each.claim.row === claim.row,
    );
    if (known !== undefined) return known;
    const tenure = new Tenure(hold, claim, span, this.#verdict.nowMs);
    this.#sample(tenure);
    // A paused process may get a hold that has run out, and an operator may have been faster.
    if (this.#isProtected(tenure)) this.#admit(tenure);
    this.#all.push(tenure);
    this.#open.add(tenure);
    return tenure;
  }

  #admit(tenure: Tenure): void {
    const { row, units, limit } = tenure.claim;
    const others = [...this.#open].filter(({ claim }) => claim.row === row);
    const rivals = others.filter((other) => this.#isProtected(other));
    if (units + sumUnits(rivals) > limit) {
      this.#reportOverlap(tenure, rivals);
      return;
    }
    for (const other of others) {
      if (units + other.claim.units <= limit) continue;
      other.isDisplaced = true;
      this.#verdict.count('takeover');
    }
  }

  /** Excuses only nested calls that have failed already: a rejection takes microtasks to arrive. */
  #reportOverlap({ label, claim }: Tenure, rivals: readonly Tenure[]): void {
    const ending = rivals.filter((each) => each.callbacks.size === 0 && each.nestedCalls.size > 0);
    const report = () => {
      const working = rivals.filter((each) => !ending.includes(each) || each.nestedCalls.size > 0);
      if (claim.units + sumUnits(working) <= claim.limit) return;
      const whose = working.map((each) => each.label).join(' and ');
      this.#verdict.fail('exclusion', `${label} got ${claim.row} beside running work of ${whose}`);
    };
    for (const each of ending) this.drop(each);
    if (ending.length === 0) report();
    else process.nextTick(report);
  }

  /** The work under a hold has ended, or the program gives the hold up. */
  end(tenure: Tenure): void {
    if (!this.#open.has(tenure)) return;
    this.#sample(tenure);
    this.#checkSignal(tenure);
    this.#audit(tenure.claim);
    this.drop(tenure);
  }

  /** Its callbacks and their calls have ended, so `using` also releases what it was converted into. */
  endWork(tenure: Tenure): void {
    this.end(tenure);
    tenure.hasLeftConversion ||= this.isConversionOpen(tenure);
    for (let next = tenure.successor; next !== undefined; next = next.successor) this.end(next);
  }

  /** True while the program relies on a hold that this one was converted into, or is about to get it. */
  isConversionOpen({ hold, successor }: Tenure): boolean {
    if (successor === undefined) return hold?.ended?.reason === 'converted';
    return this.#open.has(successor) || this.isConversionOpen(successor);
  }

  /** Like {@link end}, for a hold that the library has already ended on request. */
  drop(tenure: Tenure): void {
    if (this.#open.delete(tenure)) tenure.span.endedAtMs = this.#verdict.nowMs;
  }

  /** Returns the open or converted tenures under which any of these callbacks still runs. */
  findUnder(callbacks: readonly Callback[]): Tenure[] {
    return this.#all.filter(
      (tenure) =>
        (this.#open.has(tenure) || tenure.successor !== undefined) &&
        callbacks.some((each) => tenure.callbacks.has(each)),
    );
  }

  /** Returns the tenures whose work still relies on time that was promised. */
  findPromised(): Tenure[] {
    const { nowMs } = this.#verdict;
    return [...this.#open].filter(
      (each) => nowMs < each.promisedUntilMs && this.#isProtected(each),
    );
  }

  /** Drops the holds that have ended, so that only the library can keep them in memory. */
  forget(): void {
    this.#all.length = 0;
  }

  force(label: string, resource: Resource): void {
    this.#forced.add(`${label} ${resource}`);
  }

  isForced({ label, claim }: Tenure): boolean {
    return this.#forced.has(`${label} ${claim.resource}`);
  }

  /** Notes what the holds of an instance promise. Only its own code may call this. */
  sample(instance: Instance): void {
    for (const tenure of this.#open) if (tenure.span.instance === instance) this.#sample(tenure);
  }

  /** Compares the table with all running work, so that a fault shows even if nobody is waiting. */
  audit(): void {
    const claims = new Map([...this.#open].map(({ claim }) => [claim.row, claim]));
    for (const claim of claims.values()) this.#audit(claim);
  }

  /** Every hold that is still in the table must be in the report of `close()`. */
  async checkReport(instance: Instance, { unreleased }: CloseReport): Promise<void> {
    for (const { hold, claim, span, isExported, label, promisedUntilMs } of this.#all) {
      if (span.instance !== instance || hold === undefined || claim.resource === undefined)
        continue;
      // After the other ends, the entry is another hold's, or the table knows that it is dead.
      const hasEnded = ['converted', 'taken', 'ended-by-force', 'session-ended'].includes(
        hold.ended?.reason ?? '',
      );
      const hasLapsed = promisedUntilMs <= instance.closedAtMs;
      if (isExported || hasEnded || hasLapsed || unreleased.some(({ name }) => name === hold.name))
        continue;
      const { holders } = await this.#explain(claim.resource);
      if (!holders.some(({ id }) => id === hold.grant.id)) continue;
      this.#verdict.fail(
        'truth',
        `close() of ${label} doesn't report ${claim.row}, which it holds`,
      );
    }
  }

  #isProtected(tenure: Tenure): boolean {
    const { nowMs } = this.#verdict;
    if (tenure.releasers.size > 0) return false;
    return nowMs < Math.min(tenure.lapsesAtMs, tenure.forgottenAtMs) && !this.isForced(tenure);
  }

  #sample(tenure: Tenure): void {
    const leftMs = tenure.hold?.remainingMs() ?? 0;
    if (leftMs === 0 || tenure.span.instance.killedAtMs !== NEVER) return;
    tenure.promisedUntilMs = Math.max(tenure.promisedUntilMs, this.#verdict.nowMs + leftMs - 1);
    if (tenure.isDisplaced && !this.isForced(tenure)) {
      const what = `${tenure.claim.row} promises ${tenure.label} ${leftMs} ms, after another had it`;
      this.#verdict.fail('truth', what);
    }
  }

  #checkSignal(tenure: Tenure): void {
    const { hold, span, claim, label, abandonedAtMs, isVisible } = tenure;
    const forgottenAtMs = isVisible ? NEVER : span.handlerEndedAtMs;
    if (this.#verdict.nowMs >= Math.min(span.stoppableAtMs, abandonedAtMs, forgottenAtMs)) return;
    if (!hold?.signal.aborted || tenure.stopSignal?.aborted) return;
    // The program has asked for that, and its function may end before the conversion returns.
    if (hold.ended?.reason === 'converted') return;
    const what = `${claim.row} told healthy work of ${label} to stop: ${hold.signal.reason}`;
    this.#verdict.fail('interruption', what);
  }

  #audit({ row, resource }: Claim): void {
    const working = [...this.#open].filter(
      (each) => each.claim.row === row && this.#isProtected(each),
    );
    if (resource === undefined || working.length === 0) return;
    void this.#explain(resource).then(({ holders }) => {
      for (const label of new Set(working.map((each) => each.label))) {
        const needed = sumUnits(working.filter((each) => each.label === label));
        const own = holders.filter((each) => each.label === label);
        const held = own.reduce((sum, { units }) => sum + units, 0);
        if (held >= needed) continue;
        const what = `${label} works under ${row}, but has ${held} of ${needed} units in the table`;
        this.#verdict.fail('exclusion', what);
      }
    });
  }
}

function sumUnits(tenures: readonly Tenure[]): number {
  return tenures.reduce((sum, { claim }) => sum + claim.units, 0);
}
