/** Makes a call of the contract with one argument or option replaced by an accidental value. */
import { isHoldfastError } from '../../lib/index.ts';
import type { Library } from '../mutation/load.ts';
import { interceptCall } from './intercept-call.ts';
import type { Subject } from './subject.ts';
import { type Outcome, Trial } from './trial.ts';

/** Changes the arguments of a call. */
export type Edit = (given: readonly unknown[]) => readonly unknown[];

/** How a call ended, and what it was given before the edit. */
export interface Accident extends Outcome {
  readonly given: readonly unknown[];
  /** The message of the error, if it is `invalid-argument`. */
  readonly refusal: string | undefined;
  /** Requests that the process has sent since the call began. */
  readonly requests: number;
}

/** Runs a subject, and edits the arguments of its call. */
export async function callEdited(
  lib: Library,
  name: string,
  subject: Subject,
  edit: Edit,
): Promise<Accident> {
  let given: readonly unknown[] | undefined;
  let sentBefore = 0;
  const countSent = () => trial.stage.ledger.names('caller').length;
  const { intercepted, arm } = interceptCall(lib, name, subject, (original, proceed) => {
    given = original;
    sentBefore = countSent();
    return proceed(edit(original));
  });
  const trial: Trial = await new Trial(lib).free(intercepted);
  arm();
  const outcome = await trial.end(trial.call(), 2_000);
  if (given === undefined) throw new Error(`the subject ${name} makes no call of that name`);
  const { error } = outcome;
  const refusal = isHoldfastError(error, 'invalid-argument') ? error.message : undefined;
  return { ...outcome, given, refusal, requests: countSent() - sentBefore };
}
