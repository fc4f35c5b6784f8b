import type { ClaimHistory, ClaimResult, Step } from '../../../checkers/claims/history.ts';
import type { RowChange } from '../../table.ts';
import type { World } from '../../world.ts';
import { NAMESPACE } from '../session.ts';
import { ClaimRecorder } from './recorder.ts';

/** The application's table. Each transaction adds an item with the number of its attempt. */
export const RECEIPTS = 'receipts';

/** A request can be delayed, arrive late after its sender has given up, and then be copied. */
const DELAYS_OF_A_REQUEST = 3;

type NamedStep = Step & { readonly name: string };

/** The changes that one request has made so far. */
interface Arrival {
  /** Position of each name's row before it. */
  readonly positions: ReadonlyMap<string, number>;
  readonly attempts: number[];
}

/** Turns the changes of the table into a history for each name of claims. */
export class ClaimLog {
  readonly #world: World;
  readonly #recorders: ReadonlyMap<string, ClaimRecorder>;
  /** The steps of each attempt of a transaction, by its number. */
  readonly #attempts: (readonly NamedStep[])[] = [];
  #arrival: Arrival | undefined;
  #groupCommits = 0;

  constructor(world: World, names: readonly string[]) {
    this.#world = world;
    this.#recorders = new Map(names.map((name) => [name, new ClaimRecorder(world.clock)]));
  }

  get nowMs(): number {
    return this.#world.clock.wallMs();
  }

  of(name: string): ClaimRecorder {
    const recorder = this.#recorders.get(name);
    if (recorder === undefined) throw new Error(`no claims are called ${name}`);
    return recorder;
  }

  /** Returns the id for the attempt's receipt. */
  noteAttempt(steps: readonly NamedStep[]): number {
    return this.#attempts.push(steps) - 1;
  }

  noteChange(change: RowChange): void {
    const { attempts } = this.#currentArrival();
    if (change.table === RECEIPTS) attempts.push(Number(change.after?.id));
    for (const [name, recorder] of this.#recorders) {
      if (change.pk === `${NAMESPACE}#claims#${name}`) recorder.noteWrite(change.after);
    }
  }

  histories(): [name: string, ClaimHistory][] {
    const { lateness, rates } = this.#world.faultProfile;
    const lateMs = DELAYS_OF_A_REQUEST * lateness.toMs + 1_000;
    const hasCopies = rates.duplicated !== undefined;
    return [...this.#recorders].map(([name, { versions, calls, commits }]) => [
      name,
      { versions, calls, commits, lateMs, hasCopies },
    ]);
  }

  traffic(): Readonly<Record<string, number>> {
    const all = [...this.#recorders.values()];
    const calls = all.flatMap(({ calls }) => calls);
    const steps = all.flatMap(({ commits }) => commits.flatMap(({ steps }) => steps));
    const versions = all.flatMap(({ versions }) => versions.slice(1));
    const count = (kind: ClaimResult['kind']) =>
      calls.filter((it) => it.answer?.kind === kind).length;
    return {
      calls: calls.length,
      grants: count('claimed'),
      refusals: count('holders'),
      releases: count('found'),
      steps: steps.length,
      guards: steps.filter(({ request }) => request.kind === 'guard').length,
      groupCommits: this.#groupCommits,
      deletions: versions.filter(({ revision }) => revision === 0).length,
    };
  }

  /** A request makes all its changes at once, so its commit is complete in the next microtask. */
  #currentArrival(): Arrival {
    if (this.#arrival !== undefined) return this.#arrival;
    const positions = [...this.#recorders].map(([name, { position }]) => [name, position] as const);
    const arrival: Arrival = { positions: new Map(positions), attempts: [] };
    this.#arrival = arrival;
    queueMicrotask(() => {
      this.#arrival = undefined;
      this.#noteCommit(arrival);
    });
    return arrival;
  }

  #noteCommit({ positions, attempts }: Arrival): void {
    if (attempts.length > 1) this.#groupCommits += 1;
    const steps = attempts.sort((a, b) => a - b).flatMap((number) => this.#attempts[number] ?? []);
    for (const [name, before] of positions) {
      const own = steps.filter((step) => step.name === name);
      if (own.length > 0) this.of(name).noteCommit(before, own);
    }
  }
}
