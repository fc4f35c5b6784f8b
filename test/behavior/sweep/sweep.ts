/**
 * Fails each request of each call in turn, after each past, on each platform. Beside the leftovers
 * of a dead process, a service's clocks also jump at each request. `rules.ts` judges the runs.
 */

import { RESTARTING } from '../../contract/restart-subjects.ts';
import type { Subject } from '../../contract/subject.ts';
import { SUBJECTS } from '../../contract/subjects.ts';
import type { Library } from '../../mutation/load.ts';
import { EXPERIENCED } from '../experienced.ts';
import { FAULT_NAMES } from '../faults.ts';
import { leftoversFor } from './leftovers.ts';
import { atEachRequest, isJump, type Mishap, SHORT_JUMPS } from './mishaps.ts';
import { PAST_NAMES, type PastName } from './pasts.ts';
import { PLATFORMS } from './platform.ts';
import {
  type Change,
  changesByFault,
  changesByJump,
  changesByPast,
  rejectionsOf,
} from './rules.ts';
import { run, type Setting } from './run.ts';

/** A run that breaks a rule. With the past `none`, that is the rule for faults. */
export interface Violation extends Change {
  readonly setting: Setting;
  readonly past: PastName;
  readonly fault: Mishap | undefined;
  readonly hasHitFirstRead: boolean;
}

export interface Selection {
  /** @default all */
  readonly calls?: RegExp;
  /** Is asked for each fault, and then for each bad past or for the leftovers beside it. @default all */
  readonly picks?: () => boolean;
}

/** Calls that leave the table as they found it, or nearly, and so can be part of their own past. */
const REPEATABLE =
  /\.(isHeld|explain|holders|leader|remaining|waiting|resolve|list|history|status|view|read|outcome|peek|diff|readers|ready|using|tryTake)$|^Config\.(get|valueFor)$|^(endings|RateLimit\.take)$|^(get|valueFor|view|leader): a /;

/**
 * Lambda mode refuses the calls of groups. And a function knows the table's time only by its last
 * invocation, so chance decides there whether a short lease is extended after a lost response.
 */
const SERVICE_ONLY = /^(partitions|Group\.(follow|watch|atLeast)|acquire: a short lease)$/;

function settingsOf(call: string, subject: Subject): Setting[] {
  const canWait = (subject.occupy ?? subject.supply) !== undefined;
  const platforms =
    subject.needsService || SERVICE_ONLY.test(call) ? (['service'] as const) : PLATFORMS;
  return platforms.flatMap((platform) => {
    const plain = {
      call,
      subject,
      platform,
      isBusy: false,
      isRehearsed: false,
      hasLeftovers: false,
    };
    return [
      plain,
      ...(canWait ? [{ ...plain, isBusy: true }] : []),
      ...(REPEATABLE.test(call) ? [{ ...plain, isRehearsed: true }] : []),
      ...(leftoversFor(call) ? [{ ...plain, hasLeftovers: true }] : []),
    ];
  });
}

export const SETTINGS = Object.entries({ ...SUBJECTS, ...EXPERIENCED, ...RESTARTING }).flatMap(
  ([call, subject]) => settingsOf(call, subject),
);

export interface Findings {
  runs: number;
  readonly violations: Violation[];
}

async function sweepOne(lib: Library, setting: Setting, picks: () => boolean, found: Findings) {
  const observe = async (past: PastName, fault?: Mishap) => {
    const observation = await run(lib, setting, past, fault);
    found.runs += 1;
    const circumstances = { setting, past, fault, hasHitFirstRead: observation.hasHitFirstRead };
    const note = (changes: Change[]) =>
      found.violations.push(...changes.map((change) => ({ ...change, ...circumstances })));
    note(rejectionsOf(observation));
    return { observation, note };
  };
  const first = await observe('none');
  const healthy = first.observation;
  if (!healthy.result.startsWith('returned')) {
    throw new Error(`${setting.call} fails without a fault: ${healthy.result}`);
  }
  const { hasLeftovers } = setting;
  const jumps = hasLeftovers && setting.platform === 'service' ? SHORT_JUMPS : [];
  const all = atEachRequest([...FAULT_NAMES, ...jumps], healthy.requests);
  const faults = hasLeftovers ? all.filter(picks) : all;
  for (const fault of [undefined, ...faults.filter(picks)]) {
    const { observation: withoutPast, note } = fault ? await observe('none', fault) : first;
    const rule = fault && isJump(fault.name) ? changesByJump : changesByFault;
    note(rule(healthy, withoutPast));
    if (hasLeftovers) continue;
    for (const past of PAST_NAMES.filter((name) => name !== 'none' && picks())) {
      const after = await observe(past, fault);
      after.note(changesByPast(withoutPast, after.observation));
    }
  }
}

export async function sweep(lib: Library, selection: Selection = {}): Promise<Findings> {
  const { calls = /./, picks = () => true } = selection;
  const found: Findings = { runs: 0, violations: [] };
  for (const setting of SETTINGS.filter(({ call }) => calls.test(call))) {
    await sweepOne(lib, setting, picks, found);
  }
  return found;
}

export function describeViolation({ setting, past, fault, what, detail }: Violation): string {
  const { call, platform, isBusy, isRehearsed, hasLeftovers } = setting;
  const where = [
    platform,
    isBusy && 'busy',
    isRehearsed && 'rehearsed',
    hasLeftovers && 'leftovers',
  ]
    .filter(Boolean)
    .join(', ');
  const when = fault === undefined ? 'no fault' : `${fault.name} at ${fault.at}`;
  return [call, where, `past: ${past}`, when, `${what}: ${detail}`].join(' | ');
}
