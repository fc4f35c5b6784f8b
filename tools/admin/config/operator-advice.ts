import type { RolloutActiveError, Shortfall } from '../../../lib/config/publish/rollout-active.ts';
import { HoldfastError, isHoldfastError } from '../../../lib/core/util/errors.ts';

/** Next steps that an operator can take, by the code of the error. */
export interface OperatorAdvice {
  /** Gets the version that the table has in place of the expected one. */
  readonly conflict: (found: number) => string;
  /** Gets the version that is being rolled out. */
  readonly rolloutActive: (version: number) => string;
  /** Replaces `rolloutActive` for a rollback or a deletion, and must not advise finishing. */
  readonly undoRollout?: (version: number) => string;
  /** Replaces `undoRollout` if the change must be made again after the abort. */
  readonly abortAndRepeat?: (version: number, shortfall: Shortfall) => string;
}

const adviseAbort = (version: number) => `to take version ${version} back, abort its rollout`;

function adviseAbortAndRepeat(version: number, shortfall: Shortfall): string {
  const { wantedVersion } = shortfall;
  const change = wantedVersion ? `roll back to version ${wantedVersion}` : 'delete the document';
  return `abort the rollout of version ${version}, and then ${change}. ${describeInterim(shortfall)}`;
}

/** Warns of the time between an abort and the next step, because that version may be the bad one. */
export function describeInterim({ afterAbort }: Shortfall): string {
  return `In between, every reader gets ${afterAbort ? `version ${afterAbort}` : 'its fallback'}`;
}

/**
 * The errors of a refused change end with advice that names methods and options of the library.
 * Replaces that advice, and returns any other error as it is.
 */
export function withOperatorAdvice(error: unknown, advice: OperatorAdvice): unknown {
  if (isHoldfastError(error, 'config-conflict')) {
    return replaceAdvice(error, advice.conflict(error.version));
  }
  if (!isHoldfastError(error, 'rollout-active')) return error;
  const { stagedVersion, isUndoing, shortfall } = error as RolloutActiveError;
  const {
    rolloutActive,
    undoRollout = adviseAbort,
    abortAndRepeat = adviseAbortAndRepeat,
  } = advice;
  if (shortfall) return replaceAdvice(error, abortAndRepeat(stagedVersion, shortfall));
  return replaceAdvice(error, (isUndoing ? undoRollout : rolloutActive)(stagedVersion));
}

/** The advice follows the last semicolon. An earlier one may be part of the document's name. */
function replaceAdvice(cause: HoldfastError, advice: string): HoldfastError {
  return new HoldfastError(
    cause.code,
    cause.message.replace(/; [^;]*$/, () => `; ${advice}`),
    {
      cause,
    },
  );
}
