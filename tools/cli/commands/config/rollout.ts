import { chainOf } from '../../../../lib/config/chain.ts';
import { config, type RolloutControlOptions } from '../../../../lib/config/index.ts';
import {
  describeRollout,
  type RolloutOrder,
} from '../../../../lib/config/rollout/rollout-machine.ts';
import { runtimeOf } from '../../../../lib/core/runtime/runtime.ts';
import { HoldfastError } from '../../../../lib/core/util/errors.ts';
import { describeRejections, readRejections } from '../../../admin/config/rejections.ts';
import { escaped } from '../../../admin/format/text.ts';
import type { Context } from '../../context.ts';
import { warnOfDroppedNote } from '../../terminal/dropped-note.ts';
import type { CommandResult } from '../../terminal/result.ts';
import { advising } from './advice.ts';
import { describeSteps } from './steps.ts';
import { title } from './wording.ts';

const ORDERS_WITH_NOTES = 'only abort and finish keep one';

/** `config rollout`: pauses, resumes, aborts or finishes the rollout of the newest version. */
export async function steer(
  context: Context,
  name: string,
  order: RolloutOrder,
  options: RolloutControlOptions = {},
): Promise<CommandResult> {
  const { holdfast } = context;
  const change = await advising(name, config(holdfast, name).rollout[order](options));
  if (options.note !== undefined) await warnIfNoteDropped(context, name, order, options.note);
  return { data: change, text: `The rollout of version ${change.to} is ${change.state}.` };
}

/** A rollout keeps only the note of the order that has ended it. */
async function warnIfNoteDropped(
  { holdfast, terminal }: Context,
  name: string,
  order: RolloutOrder,
  note: string,
): Promise<void> {
  if (order === 'pause' || order === 'resume')
    return warnOfDroppedNote(terminal, ORDERS_WITH_NOTES);
  // The order has just read or written the head, so this sends no request.
  const { table, poller } = chainOf(runtimeOf(holdfast), name);
  const { state } = await table.send(() => poller.recent(Infinity));
  const { outcome } = state.head;
  if (outcome !== undefined && outcome.note !== note) {
    warnOfDroppedNote(terminal, `the rollout was ${outcome.state} already`);
  }
}

/** `config rollout status`: tells how far a rollout has come, or how it ended. */
export async function rolloutStatus(
  { holdfast, terminal }: Context,
  name: string,
  version?: number,
  note?: string,
): Promise<CommandResult> {
  if (note !== undefined) warnOfDroppedNote(terminal, ORDERS_WITH_NOTES);
  const status = await config(holdfast, name).rollout.status({ version });
  if (status === undefined) {
    const which = version === undefined ? 'the newest version' : `version ${version}`;
    throw new HoldfastError('rollout-missing', `${which} of ${title(name)} has no rollout`);
  }
  const text = `The rollout of version ${status.to} is ${escaped(describeRollout(status))}.`;
  const rejected = (await readRejections(holdfast, name)).filter(
    (report) => report.version === status.to,
  );
  // Only the head has the steps, until the rollout is finished or another version is published.
  const head = chainOf(runtimeOf(holdfast), name).poller.state?.head;
  const { steps, abortOnReject } = (head?.version === status.to && head.rollout) || {};
  const lines = [
    text,
    ...(steps ? [`Its steps: ${describeSteps(steps)}.`] : []),
    ...(abortOnReject ? ["It is aborted if a reader's schema rejects the version."] : []),
    ...describeRejections(name, rejected),
  ];
  return { data: { ...status, steps, abortOnReject, rejected }, text: lines.join('\n') };
}
