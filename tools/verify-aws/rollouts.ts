/** What the stack does for a rollout without being told: announce it, and ask for its alarm. */

import { config } from '../../lib/config/index.ts';
import { broken, type Finding, holds } from '../admin/verify/finding.ts';
import { seconds } from '../admin/verify/report.ts';
import { revisionName, UNDER_ALARM, WATCHED } from './app/names.ts';
import type { Deployment } from './deployment.ts';

const ROLLOUT_MS = 20_000;
/** The two publications write the first two revisions. */
const ANNOUNCED_REVISION = 3;
/** Time after which the event of an alarm is too old to abort a new rollout, with room to spare. */
const ALARM_AGE_MS = 20_000;

/** Nobody but the sentinel writes the document after its rollout has begun. */
export async function checkRolloutEvent(deployment: Deployment): Promise<Finding> {
  await using holdfast = deployment.open();
  const document = config(holdfast, WATCHED.rollout);
  await deployment.untilEventsFlow();
  await document.publish({ n: 1 });
  const beganMs = deployment.ageMs;
  await document.publish({ n: 2 }, { rollout: { steps: [{ percent: 0, forMs: ROLLOUT_MS }] } });
  await deployment.untilReceived(
    'config.changed',
    revisionName(WATCHED.rollout, ANNOUNCED_REVISION),
  );
  const lateMs = deployment.ageMs - beganMs - ROLLOUT_MS;
  if (lateMs < 0) return broken('the rollout was announced before it had reached 100%');
  if ((await document.rollout.status())?.cause !== 'elapsed') {
    return broken('the announcement has ended the rollout, so that no alarm could abort it');
  }
  return holds(`a rollout was announced ${seconds(lateMs)} after it had reached 100%`);
}

/** The guard needs its schedule for this, and must be shown a composite alarm under its policy. */
export async function checkStandingAlarms(deployment: Deployment): Promise<Finding> {
  await using holdfast = deployment.open();
  await deployment.until('two alarms to go off', () => deployment.areAlarmsStanding(), 5_000);
  await deployment.pause(ALARM_AGE_MS);
  const rollOut = async ([type, name]: readonly [string, string]) => {
    const document = config(holdfast, name);
    await document.publish({ n: 1 });
    await document.publish({ n: 2 }, { rollout: { steps: [{ percent: 50, forMs: 3_600_000 }] } });
    const isAborted = async () => (await document.rollout.status())?.state === 'aborted';
    return deployment.until(`a ${type} alarm that is on to abort a rollout`, isAborted, 2_000);
  };
  const tookMs = Math.max(...(await Promise.all(Object.entries(UNDER_ALARM).map(rollOut))));
  const rollouts = 'rollouts that began during a metric alarm and a composite alarm';
  return holds(`${rollouts} were aborted within ${seconds(tookMs)}`);
}
