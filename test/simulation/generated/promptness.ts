import type { Holdfast } from '../../../lib/index.ts';
import type { VirtualTable } from '../../../lib/testing/index.ts';
import type { Library } from '../../mutation/load.ts';
import type { Call } from './calls.ts';
import { CLOSE_TIMEOUT_MS, type Instance, type Invocation, NEVER, type Span } from './lifetimes.ts';
import type { Resource } from './program.ts';
import { claimsAwaited, open } from './resources.ts';
import type { Callback, Tenure } from './tenures.ts';
import type { Verdict } from './verdict.ts';

/** Five of the virtual network's slowest round trips. */
const PROMPT_MS = 100;
/** The longest pause between two polls of a waiter in the queue. */
const POLL_MS_MAX = 1_000;
/** The manual's pauses before a function that has thrown starts again. */
const RESTART = { firstMs: 1_000, longestMs: 30_000 };
const DEFAULT_LEASE_MS = 15_000;
/** The manual gives a waiter this long after the end of a lease. */
const TAKEOVER_MS = 5_000;

/** The part of the world that the checks need. */
interface World {
  readonly library: Library;
  readonly table: VirtualTable;
  readonly auditor: Holdfast;
  readonly verdict: Verdict;
  after(ms: number, event: () => void): void;
}

interface Held {
  readonly tenures: readonly Tenure[];
}

/** The functions that run under a row, or under one grant of it. */
class Usage {
  running = 0;
  /** Counts the starts and ends of functions. */
  changes = 0;
  /** Until then, a lock may stay for the calls of a function that has thrown. */
  staysUntilMs = 0;

  /** Returns a test that stays true while no function runs. */
  watchIdle(): () => boolean {
    const { changes } = this;
    return () => this.running === 0 && this.changes === changes;
  }
}

/** Checks that a careful program doesn't wait for a function that has ended. */
export class Promptness {
  /** True once any function under a hold has thrown. */
  hasThrown = false;
  readonly #world: World;
  /** By row, and by the id of a grant, which callers in one process share and pass on. */
  readonly #usages = new Map<string, Usage>();
  readonly #waiting = new Map<Span, Resource>();
  readonly #throws = new Map<Span, number>();
  readonly #viewers = new Set<Instance>();

  constructor(world: World) {
    this.#world = world;
  }

  noteRequest(call: Span, resource: Resource): void {
    this.#waiting.set(call, resource);
  }

  noteView(instance: Instance): void {
    this.#viewers.add(instance);
  }

  /** Careful handlers only read, so their wrapper waits for nothing but the sweep of a `view()`. */
  checkResponse(instance: Instance, { endedAtMs }: Invocation): void {
    const { verdict, table } = this.#world;
    if (endedAtMs === verdict.nowMs) return;
    const isSwept = table.engine.tables.itemsOf('memory').some((row) => 'sweptAt' in row);
    if (isSwept && this.#viewers.has(instance) && verdict.nowMs <= endedAtMs + PROMPT_MS) {
      verdict.count('response waits for a sweep');
      return;
    }
    verdict.fail(
      'promptness',
      `${instance.host.label} has not responded at the end of its handler`,
    );
  }

  /** Runs the function of a call, and checks what follows its end. */
  async watch(
    { name, span }: Call,
    held: Held,
    callback: Callback,
    run: () => Promise<unknown>,
  ): Promise<void> {
    const { verdict } = this.#world;
    const usages = held.tenures.flatMap(({ claim, hold }) =>
      [claim.row, `${claim.row} ${hold?.grant.id}`].map((key) => this.#usage(key)),
    );
    const count = (change: number) => {
      for (const usage of usages) {
        usage.running += change;
        usage.changes += 1;
      }
    };
    this.#waiting.delete(span);
    count(1);
    let mayRestart = false;
    try {
      await run();
    } catch (error) {
      mayRestart = name === 'lead';
      this.hasThrown = true;
      const hasCalls = held.tenures.some(({ nestedCalls }) => nestedCalls.size > 0);
      // The library learns of the throw some microtasks later, and a call may begin in between.
      this.#world.after(0, () => {
        if (!hasCalls && callback.calledAtMs !== verdict.nowMs) return;
        const { leaseMs = DEFAULT_LEASE_MS } = span.instance.host.actor;
        const untilMs = verdict.nowMs + CLOSE_TIMEOUT_MS + leaseMs + TAKEOVER_MS;
        for (const usage of usages) usage.staysUntilMs = Math.max(usage.staysUntilMs, untilMs);
      });
      if (mayRestart) this.#checkRestart(span, held);
      throw error;
    } finally {
      count(-1);
      this.#world.after(PROMPT_MS, () => {
        if (span.endedAtMs !== NEVER || mayRestart) return;
        const what = `${name} of ${span.instance.host.label} has not settled`;
        verdict.fail('promptness', `${what}, ${PROMPT_MS} ms after the end of its function`);
      });
      this.#world.after(0, () => {
        for (const tenure of held.tenures) {
          this.#checkReleased(tenure);
          this.#checkWaiter(tenure);
        }
      });
    }
  }

  /** A `lead` whose function has thrown pauses, and then ends, or starts that function again. */
  #checkRestart(span: Span, { tenures }: Held): void {
    const { verdict } = this.#world;
    const throws = (this.#throws.get(span) ?? 0) + 1;
    this.#throws.set(span, throws);
    const pauseMs = Math.min(RESTART.firstMs * 2 ** (throws - 1), RESTART.longestMs);
    this.#world.after(0, () => {
      for (const { claim } of tenures) {
        const usage = this.#usage(claim.row);
        const isIdle = usage.watchIdle();
        const staysMs = Math.max(0, usage.staysUntilMs - verdict.nowMs);
        this.#world.after(staysMs + pauseMs + POLL_MS_MAX + PROMPT_MS, () => {
          if (span.endedAtMs !== NEVER || !isIdle()) return;
          const what = `lead of ${span.instance.host.label} has neither settled nor started again`;
          verdict.fail('promptness', `${what}, after a pause of ${pauseMs} ms`);
        });
      }
    });
  }

  #checkReleased({ claim: { row, resource }, hold, label }: Tenure): void {
    const world = this.#world;
    const grantId = hold?.grant.id;
    const usage = this.#usage(`${row} ${grantId}`);
    if (resource === undefined || usage.staysUntilMs > 0) return;
    const isIdle = usage.watchIdle();
    world.after(PROMPT_MS, async () => {
      const { holders } = await open(world.library, world.auditor, resource).explain();
      if (!isIdle() || !holders.some(({ id }) => id === grantId)) return;
      const what = `${label} still has ${row}, ${PROMPT_MS} ms after the end of its function`;
      world.verdict.fail('handover', what);
    });
  }

  #checkWaiter({ claim: { row } }: Tenure): void {
    const { verdict } = this.#world;
    const wantsRow = (resource: Resource) => claimsAwaited(resource).some((it) => it.row === row);
    const [waiter] = [...this.#waiting].find(([, resource]) => wantsRow(resource)) ?? [];
    if (waiter === undefined) return;
    const usage = this.#usage(row);
    const isIdle = usage.watchIdle();
    const staysMs = Math.max(0, usage.staysUntilMs - verdict.nowMs);
    this.#world.after(staysMs + POLL_MS_MAX + PROMPT_MS, () => {
      if (!isIdle()) return;
      const what = `${waiter.instance.host.label} still waits for ${row}, which no function uses`;
      verdict.fail('handover', what);
    });
  }

  #usage(key: string): Usage {
    const usage = this.#usages.get(key) ?? new Usage();
    this.#usages.set(key, usage);
    return usage;
  }
}
