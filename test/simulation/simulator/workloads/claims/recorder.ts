import type { Clock } from '../../../../../lib/core/util/clock.ts';
import type { Item } from '../../../../support/tables/language.ts';
import {
  type Call,
  type ClaimResult,
  type Commit,
  NO_ROW,
  type RowVersion,
  type Step,
  type StoredClaim,
} from '../../../checkers/claims/history.ts';
import type { SimulatedClient } from '../../client.ts';

const OWNER = 'owner:';

/** The process that makes a call. */
export interface Caller extends Pick<Call, 'isCalm' | 'isClockWrong'> {
  readonly client: SimulatedClient;
}

/** A call that has begun, and the process whose death ends it. */
interface OpenCall {
  readonly client: SimulatedClient;
  readonly begun: Omit<Call, 'answer' | 'endedMs' | 'last'>;
}

/** Records the versions of the row of one name, and the calls and commits around them. */
export class ClaimRecorder {
  readonly versions: RowVersion[] = [{ atMs: 0, ...NO_ROW }];
  readonly commits: Commit[] = [];
  readonly #clock: Clock;
  readonly #ended: Call[] = [];
  readonly #open = new Set<OpenCall>();

  /** @param clock the table's clock */
  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get calls(): readonly Call[] {
    return [...this.#ended, ...[...this.#open].map((call) => this.#upToNow(call))];
  }

  /** Position of the row's current version. */
  get position(): number {
    return this.versions.length - 1;
  }

  /** Records a plain call, also if it throws. */
  async record(
    { client, isCalm = false, isClockWrong = false }: Caller,
    request: Call['request'],
    send: () => Promise<ClaimResult>,
  ): Promise<ClaimResult> {
    const [calledMs, first] = [this.#clock.wallMs(), this.position];
    const call = { client, begun: { request, calledMs, first, isCalm, isClockWrong } };
    this.#open.add(call);
    let answer: ClaimResult | undefined;
    try {
      answer = await send();
      return answer;
    } finally {
      this.#end(call, answer);
    }
  }

  /** Records the step that has made a transaction throw. `first` is the position at its start. */
  noteRefusal({ isCalm = false }: Caller, step: Step, first: number): void {
    this.#ended.push({
      ...step,
      isCalm,
      first,
      last: this.position,
      endedMs: this.#clock.wallMs(),
    });
  }

  /** Records a commit that has just taken effect. `before` is the position that it found. */
  noteCommit(before: number, steps: readonly Step[]): void {
    this.commits.push({ atMs: this.#clock.wallMs(), before, after: this.position, steps });
  }

  noteWrite(row: Item | undefined): void {
    for (const call of this.#open) if (!call.client.isAlive) this.#end(call, undefined);
    this.versions.push({ atMs: this.#clock.wallMs(), ...(row ? contentOf(row) : NO_ROW) });
  }

  #end(call: OpenCall, answer: ClaimResult | undefined): void {
    if (this.#open.delete(call)) this.#ended.push({ ...this.#upToNow(call), answer });
  }

  #upToNow({ begun }: OpenCall): Call {
    return { ...begun, endedMs: this.#clock.wallMs(), last: this.position };
  }
}

/** Reads the stored format without the library, whose bugs would otherwise hide themselves. */
function contentOf(row: Item): Omit<RowVersion, 'atMs'> {
  const claims = Object.entries(row)
    .filter(([name]) => name.startsWith(OWNER))
    .map(
      ([name, entry]) => ({ ...(entry as object), owner: name.slice(OWNER.length) }) as StoredClaim,
    )
    .sort((one, other) => one.token - other.token);
  return { revision: Number(row.revision), count: Number(row.count), claims };
}
