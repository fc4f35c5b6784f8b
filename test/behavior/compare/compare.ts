/** Runs scenarios on earlier releases and on a later one, and judges where users are worse off. */
import type { Library } from '../../mutation/load.ts';
import * as today from '../../mutation/surface.ts';
import { LATEST_RELEASE, type Release } from '../../support/releases.ts';
import { forgetOtherCopies, loaderOf } from '../recorder.ts';
import { isAccepted } from './accepted.ts';
import { type Change, Evidence } from './evidence.ts';
import { HARM, MEASURES } from './measures.ts';
import { type Observation, observe } from './run.ts';
import { drawScenario, type Scenario } from './scenario.ts';

export type Version = Release | 'today';

export interface Comparison {
  readonly ids: readonly string[];
  readonly from: readonly Release[];
  /** A release that is compared with itself gets other random numbers, to show false alarms. */
  readonly to: Version;
}

/**
 * - `worse` fails the check.
 * - `inherited`: the latest release has the same harm, or a graver one in its place. Where releases
 *   disagree, the newer stays.
 * - `accepted`: `accepted.ts` lists the difference.
 * - `traded`: the same scenario loses a graver harm.
 */
export const VERDICTS = ['worse', 'inherited', 'accepted', 'traded'] as const;

export type Verdict = (typeof VERDICTS)[number];

export interface Finding {
  readonly id: string;
  readonly from: Release;
  readonly verdict: Verdict;
  /** The harms with that verdict, the gravest first. */
  readonly harms: readonly Change[];
  readonly gains: readonly Change[];
  readonly seeds: number;
  /** Codes of errors and warnings on the later release, with the first seed. */
  readonly codes: readonly string[];
}

export interface Compared {
  readonly runs: number;
  readonly findings: readonly Finding[];
}

/** A harm that fails nothing needs no full confirmation, which would double the time of a run. */
const SEEDS_MIN = 6;

const libraries = new Map<Version, Library>([['today', today]]);

async function libraryOf(version: Version): Promise<Library> {
  const known = libraries.get(version);
  if (known !== undefined) return known;
  forgetOtherCopies();
  const library = await loaderOf(version as Release)();
  libraries.set(version, library);
  return library;
}

/** The runs of one scenario. Comparisons with several releases share those of the later version. */
class Trials {
  readonly scenario: Scenario;
  readonly observations = new Map<string, Observation>();

  constructor(id: string) {
    this.scenario = drawScenario(id);
  }

  async observe(version: Version, seed: number, salt = ''): Promise<Observation> {
    const arrivals = `${this.scenario.id}/${seed}`;
    const table = `${arrivals}/table${salt}`;
    const key = `${version} ${table}`;
    const observation =
      this.observations.get(key) ??
      (await observe(await libraryOf(version), this.scenario, { arrivals, table }));
    this.observations.set(key, observation);
    return observation;
  }

  async evidence(from: Version, to: Version, seeds: number): Promise<Evidence> {
    const evidence = new Evidence();
    const salt = from === to ? ' again' : '';
    for (let seed = 0; seed < seeds; seed += 1) {
      evidence.add(await this.observe(from, seed), await this.observe(to, seed, salt));
    }
    return evidence;
  }
}

async function judge(
  trials: Trials,
  from: Release,
  to: Version,
  evidence: Evidence,
  change: Change,
): Promise<Verdict> {
  const { harm } = MEASURES[change.measure];
  const isGraver = ({ measure }: Change) => MEASURES[measure].harm > harm;
  if (evidence.gains().some(isGraver)) return 'traded';
  if (to !== 'today') return 'worse';
  if (isAccepted(from, trials.scenario, change, evidence)) return 'accepted';
  if (from === LATEST_RELEASE || harm === HARM.damage) return 'worse';
  const sinceLatest = await trials.evidence(LATEST_RELEASE, to, evidence.seeds);
  if (sinceLatest.gains().some(isGraver)) return 'inherited';
  // Two steps that each stay below the threshold must not add up, so most of the harm must be old.
  const old = (await trials.evidence(from, LATEST_RELEASE, evidence.seeds)).changeOf(
    change.measure,
  );
  return old.after - old.before >= (change.after - change.before) / 2 ? 'inherited' : 'worse';
}

/** Adds seeds until each suspicion is gone, excused, or confirmed. */
async function examine(trials: Trials, from: Release, to: Version): Promise<Finding[]> {
  for (let seeds = 1; ; seeds += 1) {
    const evidence = await trials.evidence(from, to, seeds);
    const suspicions = evidence.suspicions();
    if (suspicions.length === 0) return [];
    if (seeds < SEEDS_MIN) continue;
    const verdicts: Verdict[] = [];
    for (const change of suspicions) verdicts.push(await judge(trials, from, to, evidence, change));
    const verdict = VERDICTS.find((each) => verdicts.includes(each)) ?? 'worse';
    const harms = suspicions.filter((_, index) => verdicts[index] === verdict);
    if (verdict === 'worse' && !harms.some((change) => evidence.isConfirmed(change))) continue;
    const { codes } = await trials.observe(to, 0);
    return [
      { id: trials.scenario.id, from, verdict, harms, gains: evidence.gains(), seeds, codes },
    ];
  }
}

export async function compare({ ids, from, to }: Comparison): Promise<Compared> {
  const findings: Finding[] = [];
  let runs = 0;
  for (const id of ids) {
    const trials = new Trials(id);
    for (const release of from) findings.push(...(await examine(trials, release, to)));
    runs += trials.observations.size;
  }
  return { runs, findings };
}
