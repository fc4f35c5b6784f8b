import type { GroupMember } from '../../../../../lib/group/index.ts';
import { failed, passed, type Verdict } from '../../../checkers/verdict.ts';

/** The manual's number, so that a change of the library's constant is noticed. */
const IN_A_ROW = 3;

export type Health = 'healthy' | 'sick' | 'stopping';

/** Keeps the first violation, and counts the facts that were checked. */
export class Findings {
  verdict: Verdict = passed(0);

  demand(isUpheld: boolean, anomaly: string, explanation: string): void {
    if (!this.verdict.ok) return;
    this.verdict = isUpheld ? passed(this.verdict.checked + 1) : failed(anomaly, explanation);
  }
}

export function healthOf({ state, unhealthy }: GroupMember): Health {
  if (state === 'active') return 'healthy';
  return unhealthy ? 'sick' : 'stopping';
}

/** The results of one member's checks, and whether they justify what the member has written. */
export class HealthRecord {
  /** Number of times that the results have taken the member out, or brought it back. */
  changes = 0;
  readonly #id: string;
  readonly #findings: Findings;
  readonly #written = new Map<string, GroupMember>();
  #contraryResults = 0;
  #hasPassed = false;
  #isChecking = false;
  #isStopping = false;

  constructor(id: string, findings: Findings) {
    this.#id = id;
    this.#findings = findings;
  }

  get isHealthy(): boolean {
    return this.changes % 2 === 0;
  }

  beginCheck(): void {
    this.#demand(!this.#isChecking, 'overlap', 'runs two checks at once');
    this.#demand(!this.#isStopping, 'checked-after-stop', 'runs a check although it stops');
    this.#isChecking = true;
  }

  endCheck(result: 'pass' | 'failure' | 'aborted'): void {
    this.#isChecking = false;
    this.#hasPassed ||= result === 'pass';
    if (!this.#hasPassed || this.#isStopping) return;
    if ((result === 'pass') === this.isHealthy) this.#contraryResults = 0;
    else this.#contraryResults += result === 'aborted' ? IN_A_ROW : 1;
    if (this.#contraryResults < IN_A_ROW) return;
    this.changes += 1;
    this.#contraryResults = 0;
  }

  /** Call this before `drain()` or `leave()`. */
  stop(): void {
    this.#isStopping = true;
  }

  /** Writes can be lost or late, so the table may show fewer changes than the checks, never more. */
  onWrite(member: GroupMember): void {
    const key = `${member.generation}/${member.version}`;
    if (this.#written.has(key)) return;
    this.#written.set(key, member);
    const states = [...this.#written.values()]
      .sort((one, other) => one.generation - other.generation || one.version - other.version)
      .map(healthOf);
    const changes = states.filter((state, index) => state !== (states[index - 1] ?? 'healthy'));
    const history = `has become ${changes.join(', then ')}`;
    this.#demand(this.#hasPassed, 'joined-unready', 'has a row, but no check has passed');
    this.#demand(!changes.slice(0, -1).includes('stopping'), 'revived', history);
    this.#demand(this.#isStopping || !changes.includes('stopping'), 'unmarked', history);
    this.#demand(
      changes.filter((state) => state !== 'stopping').length <= this.changes,
      'needless-change',
      `${history}, but its checks justify ${this.changes} changes`,
    );
  }

  #demand(isUpheld: boolean, anomaly: string, explanation: string): void {
    this.#findings.demand(isUpheld, anomaly, `${this.#id} ${explanation}`);
  }
}
