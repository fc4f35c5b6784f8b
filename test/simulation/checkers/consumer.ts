import { failed, passed, type Verdict } from './verdict.ts';

/** A state of one subject: a document, a lock, an election, or a member id. */
export interface Fact {
  readonly subject: string;
  /** `undefined` if there is no such member or leader. */
  readonly state: string | undefined;
}

export interface ConsumerRun {
  /** The states that the table went through, in order. */
  readonly table: readonly Fact[];
  /** What a consumer that follows the manual has believed, in order. */
  readonly believed: readonly Fact[];
}

export type ConsumerAnomaly = 'never-true' | 'went-back' | 'wrong-at-the-end';

/** Checks that a consumer saw the table's states in their order, and ends with the last ones. */
export function checkConsumer({ table, believed }: ConsumerRun): Verdict<ConsumerAnomaly> {
  for (const subject of new Set([...table, ...believed].map((fact) => fact.subject))) {
    const statesIn = (facts: readonly Fact[]) => [
      undefined,
      ...facts.filter((fact) => fact.subject === subject).map(({ state }) => state),
    ];
    const [truths, beliefs] = [statesIn(table), statesIn(believed)];
    let position = 0;
    // A consumer may miss a member between the departure of one process and the join of the next.
    for (const belief of beliefs.filter((state) => state !== undefined)) {
      position = truths.indexOf(belief, position);
      if (position >= 0) continue;
      return failed(truths.includes(belief) ? 'went-back' : 'never-true', `${subject}: ${belief}`);
    }
    if (beliefs.at(-1) !== truths.at(-1)) {
      return failed('wrong-at-the-end', `${subject}: ${beliefs.at(-1)}, not ${truths.at(-1)}`);
    }
  }
  return passed(believed.length);
}
