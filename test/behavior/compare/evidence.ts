import { MEASURE_NAMES, MEASURES, type Measure, mean, type Tally } from './measures.ts';
import type { Observation } from './run.ts';

/** The means of a measure on the earlier and on the later release. */
export interface Change {
  readonly measure: Measure;
  readonly before: number;
  readonly after: number;
}

/**
 * A seed scores 1 if it is worse, and -2 if it is better. Between equal releases, chance reaches a
 * score of n in at most 0.62^n of the tries, and a finding also needs a worse mean.
 */
const CONFIRMING_SCORE = 16;
/** A suspicion ends when its score falls behind one point for this many seeds. */
const SEEDS_PER_POINT = 3;
/** A gain counts if its mean is this many standard errors. */
const GAIN_ERRORS = 2;

/** @param part share of the measure's amount that suffices */
function exceeds({ measure, before, after }: Change, part = 1): boolean {
  const { factor, amount } = MEASURES[measure];
  return after >= factor * before && after - before >= part * amount;
}

/**
 * Adds the times of the calls that have ended alike in both runs. Otherwise a success in place of
 * a quick failure would count as a longer wait.
 */
function withTimes({ tally, outcomes }: Observation, other: Observation): Tally {
  const alike = outcomes.flatMap((outcome, index) =>
    outcome !== undefined && outcome.hasFailed === other.outcomes[index]?.hasFailed
      ? [outcome]
      : [],
  );
  const served = alike.filter(({ hasFailed }) => !hasFailed);
  return {
    ...tally,
    meanMs: mean(served.map(({ ms }) => ms)),
    largeMeanMs: mean(served.filter(({ isLarge }) => isLarge).map(({ ms }) => ms)),
    slowestMs: Math.max(0, ...served.map(({ ms }) => ms)),
    failingMs: mean(alike.filter(({ hasFailed }) => hasFailed).map(({ ms }) => ms)),
  };
}

/** The runs of one scenario on two releases, seed by seed, and what they show. */
export class Evidence {
  readonly #pairs: (readonly [before: Tally, after: Tally])[] = [];

  get seeds(): number {
    return this.#pairs.length;
  }

  add(before: Observation, after: Observation): void {
    this.#pairs.push([withTimes(before, after), withTimes(after, before)]);
  }

  changeOf(measure: Measure): Change {
    return {
      measure,
      before: mean(this.#pairs.map(([before]) => before[measure])),
      after: mean(this.#pairs.map(([, after]) => after[measure])),
    };
  }

  /** The measures that have been worse often enough to deserve further seeds, the gravest first. */
  suspicions(): Change[] {
    return MEASURE_NAMES.filter((measure) => SEEDS_PER_POINT * this.#scoreOf(measure) >= this.seeds)
      .map((measure) => this.changeOf(measure))
      .filter((change) => exceeds(change, 1 / SEEDS_PER_POINT));
  }

  isConfirmed({ measure }: Change): boolean {
    return this.#scoreOf(measure) >= CONFIRMING_SCORE;
  }

  /** The measures that are better by more than chance explains, and by more than a trifle. */
  gains(): Change[] {
    return MEASURE_NAMES.filter((measure) => {
      const gains = this.#pairs.map(([before, after]) => before[measure] - after[measure]);
      const gain = mean(gains);
      const error = Math.sqrt(mean(gains.map((each) => (each - gain) ** 2)) / (this.seeds - 1));
      return gain > GAIN_ERRORS * error && gain >= MEASURES[measure].amount / SEEDS_PER_POINT;
    }).map((measure) => this.changeOf(measure));
  }

  #scoreOf(measure: Measure): number {
    let score = 0;
    for (const [{ [measure]: before }, { [measure]: after }] of this.#pairs) {
      if (exceeds({ measure, before, after })) score += 1;
      else if (exceeds({ measure, before: after, after: before })) score -= 2;
    }
    return score;
  }
}
