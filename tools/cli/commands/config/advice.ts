import type { Shortfall } from '../../../../lib/config/publish/rollout-active.ts';
import type { RolloutOrder } from '../../../../lib/config/rollout/rollout-machine.ts';
import {
  describeInterim,
  type OperatorAdvice,
  withOperatorAdvice,
} from '../../../admin/config/operator-advice.ts';
import { formatCommand } from '../../../admin/format/shell-command.ts';

/** After an abort, the history begins with a version that `--expect` doesn't accept. */
const ABORTED_VERSIONS = "A version whose rollout was aborted doesn't count.";

/**
 * Awaits a change. If it is refused, advises commands instead of the library's methods.
 *
 * @param retry says how to make the change on top of the version that was found
 */
export function advising<Result>(
  name: string,
  change: Promise<Result>,
  retry?: (found: number) => string,
): Promise<Result> {
  return change.catch((error: unknown) => {
    throw withOperatorAdvice(error, adviseOnChange(name, retry));
  });
}

export function adviseOnChange(name: string, retry?: (found: number) => string): OperatorAdvice {
  const history = `see what has changed with \`${formatCommand('config history', [name])}\``;
  return {
    conflict: (found) => (retry === undefined ? history : `${history}. ${retry(found)}`),
    // The abort comes first, because the staged version may be the reason for an urgent change.
    rolloutActive: (version) =>
      `first run ${quoteOrder(name, 'abort', version)} or ${quoteOrder(name, 'finish', version)}`,
    undoRollout: (version) =>
      `to take that version back, run ${quoteOrder(name, 'abort', version)}`,
    abortAndRepeat: (version, shortfall) =>
      `run ${quoteOrder(name, 'abort', version)}, and then ${quoteRepetition(name, shortfall)}. ` +
      `Give the second command your other options again, such as --yes or --wait. ${describeInterim(shortfall)}`,
  };
}

/** Names its versions, because the `--expect` of a refused deletion is wrong after the abort. */
function quoteRepetition(name: string, { afterAbort, wantedVersion }: Shortfall): string {
  const command =
    wantedVersion === 0
      ? formatCommand('config delete', [name], { options: ['--expect', `${afterAbort}`] })
      : formatCommand('config rollback', [name], { options: ['--to', `${wantedVersion}`] });
  return `\`${command}\``;
}

/** With the version, a command that is run late spares the rollout of a fix. */
export function quoteOrder(name: string, order: RolloutOrder, version: number): string {
  const options = ['--version', `${version}`];
  return `\`${formatCommand('config rollout', [name, order], { options })}\``;
}

/** The refused file would undo a colleague's change, or publish an aborted version to everybody. */
export function adviseNewFile(found: number): string {
  const step =
    found === 0
      ? 'To create the document,'
      : `Get version ${found} again, make your change in it, and`;
  return `${ABORTED_VERSIONS} ${step} pass --expect ${found}`;
}

export function adviseDeletion(found: number): string {
  return `${ABORTED_VERSIONS} To delete version ${found}, pass --expect ${found}`;
}
