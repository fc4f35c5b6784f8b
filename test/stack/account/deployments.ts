import type { Clock } from '../../../lib/core/util/clock.ts';
import type { Finding } from '../../../tools/admin/verify/finding.ts';
import { runCheck } from '../../../tools/admin/verify/verify.ts';
import { type ClaimStep, runClaimStep } from '../../../tools/verify-aws/app/claim-steps.ts';
import type { Outputs } from '../../../tools/verify-aws/app/names.ts';
import {
  AFTERWARDS,
  IN_FUNCTIONS,
  runDeployed,
  WAITING,
} from '../../../tools/verify-aws/checks.ts';
import { Deployment, type DeploymentParts } from '../../../tools/verify-aws/deployment.ts';
import { clientFor } from '../../support/system/wire-server.ts';
import type { CheckedTable } from './checked-table.ts';

/** A deployment whose methods a test replaces, or whose `clientConfig` names the test's server. */
export function deploymentOf(parts: Partial<DeploymentParts>): Deployment {
  const outputs = { Alarms: 'a b', Holder: 'holder', Origin: 'Shop/Holdfast' } as Outputs;
  const { signal } = new AbortController();
  return new Deployment({
    outputs,
    clientConfig: clientFor(0),
    signal,
    isEmulated: false,
    ...parts,
  });
}

export async function findingOf(title: string, deployment: Deployment): Promise<Finding> {
  const check = { ...IN_FUNCTIONS, ...WAITING, ...AFTERWARDS }[title];
  if (check === undefined) throw new Error(`there is no check '${title}'`);
  return (await runCheck(title, () => runDeployed(check, deployment))).finding;
}

/** Runs the check of claims, with a new instance for each invocation. */
export function checkClaimsOn(table: CheckedTable): Promise<Finding> {
  const deployment = deploymentOf({ clock: table.clock });
  deployment.invoke = (_, step) => runClaimStep(table.open(), step as ClaimStep) as Promise<never>;
  return table.clock.run(findingOf('Claims in Lambda', deployment));
}

/** Skips each pause, for checks that poll a real server. */
export function hurriedClock(): Clock {
  let nowMs = 0;
  return {
    monotonicMs: () => nowMs,
    wallMs: () => nowMs,
    startTimer(delayMs, callback) {
      nowMs += delayMs;
      const immediate = setImmediate(callback);
      return { cancel: () => clearImmediate(immediate) };
    },
  };
}
