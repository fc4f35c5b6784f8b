import { checkExclusion } from './exclusion.ts';
import { checkTokens, type TokenAnomaly } from './fencing.ts';
import type { Interval } from './history.ts';
import { allOf, failed, passed, type Verdict } from './verdict.ts';

/** A campaign for leadership. Without a response, the candidate may have won an unknown term. */
export interface Campaign extends Interval {
  readonly candidate: string;
  /** Term that it won, `undefined` if the outcome is unknown. */
  readonly term?: number;
}

/** Event of an observer. */
export interface Observation {
  readonly observer: string;
  readonly at: number;
  readonly term: number;
  /** `undefined` if there is no leader. `term` is then the last one. */
  readonly leader?: string;
}

/** Interval of true time in which a process believed that it was the leader. */
export interface Belief {
  readonly leader: string;
  readonly term: number;
  readonly fromMs: number;
  readonly untilMs: number;
}

export interface ElectionRun {
  readonly campaigns: readonly Campaign[];
  /** Those of one observer must be in order. */
  readonly observations: readonly Observation[];
  /** Leave these out if clocks or pauses exceed the bounds for mutual exclusion. */
  readonly beliefs?: readonly Belief[];
}

export type ElectionAnomaly =
  | TokenAnomaly
  | 'two-leaders-in-a-term'
  | 'term-went-back'
  | 'term-never-campaigned'
  | 'seen-before-campaign'
  | 'two-leaders-at-once';

type ElectionVerdict = Verdict<ElectionAnomaly>;

/** Checks the guarantees of an election. Counts terms, observations and beliefs as facts. */
export function checkElection(run: ElectionRun): ElectionVerdict {
  return allOf<ElectionAnomaly>(
    () => checkWonTerms(run.campaigns),
    () => checkOneLeaderPerTerm(run),
    () => checkTermsOnlyGrow(run.observations),
    () => checkCampaigned(run),
    () => checkBeliefs(run.beliefs ?? []),
  );
}

/** Checks that terms are unique, and larger than those won before the campaign. */
function checkWonTerms(campaigns: readonly Campaign[]): ElectionVerdict {
  return checkTokens(
    campaigns.flatMap(({ candidate, term, calledAt, returnedAt }) =>
      term === undefined ? [] : [{ holder: candidate, token: term, calledAt, returnedAt }],
    ),
  );
}

function checkOneLeaderPerTerm({ campaigns, observations, beliefs }: ElectionRun): ElectionVerdict {
  const leaders = new Map<number, string>();
  const claims = [
    ...campaigns.map(({ term, candidate }) => ({ term, leader: candidate })),
    ...observations,
    ...(beliefs ?? []),
  ];
  for (const { term, leader } of claims) {
    if (term === undefined || leader === undefined) continue;
    const known = leaders.get(term);
    if (known !== undefined && known !== leader) {
      return failed('two-leaders-in-a-term', `both ${known} and ${leader} led in term ${term}`);
    }
    leaders.set(term, leader);
  }
  return passed(0);
}

function checkTermsOnlyGrow(observations: readonly Observation[]): ElectionVerdict {
  const lastByObserver = new Map<string, Observation>();
  for (const observation of observations) {
    const { observer, term, at } = observation;
    const last = lastByObserver.get(observer);
    if (last !== undefined && term < last.term) {
      return failed(
        'term-went-back',
        `${observer} saw term ${last.term} at ${last.at}, and term ${term} at ${at}`,
      );
    }
    lastByObserver.set(observer, observation);
  }
  return passed(observations.length);
}

/** Checks that every observed leader had campaigned, and may have won that term. */
function checkCampaigned({ campaigns, observations }: ElectionRun): ElectionVerdict {
  const wins = new Map<number, Campaign>();
  const firstUnknown = new Map<string, Campaign>();
  for (const campaign of campaigns) {
    const { term, candidate, calledAt } = campaign;
    if (term !== undefined) wins.set(term, campaign);
    else if (calledAt < (firstUnknown.get(candidate)?.calledAt ?? Infinity)) {
      firstUnknown.set(candidate, campaign);
    }
  }
  for (const { observer, at, term, leader } of observations) {
    if (leader === undefined) continue;
    // A process can be paused until its first term has expired. Its campaign then continues, and
    // wins a later term.
    const goesOn = ({ candidate, calledAt, term: won = 0 }: Campaign) =>
      candidate === leader && calledAt < at && won > term;
    const campaign = wins.get(term) ?? firstUnknown.get(leader) ?? campaigns.find(goesOn);
    const seen = `${observer} saw ${leader} lead in term ${term} at ${at}`;
    if (campaign === undefined) return failed('term-never-campaigned', seen);
    if (at < campaign.calledAt) {
      return failed('seen-before-campaign', `${seen}, before its campaign at ${campaign.calledAt}`);
    }
  }
  return passed(0);
}

function checkBeliefs(beliefs: readonly Belief[]): ElectionVerdict {
  const verdict = checkExclusion(
    beliefs.map(({ leader, term, fromMs, untilMs }) => ({
      holder: leader,
      token: term,
      fromMs,
      safeUntilMs: untilMs,
    })),
  );
  return verdict.ok ? verdict : failed('two-leaders-at-once', verdict.explanation);
}
