import type { Holdfast } from '../../lib/api/holdfast.ts';
import { type OnceStatus, onceControl } from '../../lib/jobs/once-control.ts';
import { inspectResource } from '../admin/inspect.ts';
import { formatFacts, isoTime, jsonLines, printable } from '../admin/text.ts';
import { describeNextCall, FORGET_EFFECT } from '../admin/wording.ts';
import { type CommandResult, confirm, EXIT, UNCHANGED } from './result.ts';
import { describePlace } from './scan.ts';

/** `show once`: says what has happened under a key. */
export async function showOnce(
  holdfast: Holdfast,
  key: string,
  { content = false } = {},
): Promise<CommandResult> {
  const [status, held] = await Promise.all([
    onceControl(holdfast, key).status({ content }),
    inspectResource(holdfast, { kind: 'once', name: key }),
  ]);
  if (status === undefined) {
    const text = `No run of ${printable(key)} is recorded ${describePlace(holdfast)}.`;
    return { data: held ?? null, text, exitCode: EXIT.no };
  }
  const { state, since, by, errorName, errorMessage, result } = status;
  const facts = formatFacts({
    State: state,
    Since: isoTime(since),
    By: by === undefined ? 'unknown' : printable(by),
    ...describeEnd(status),
    Hold: held?.holders.map(({ id, token }) => `${printable(id)}, token ${token}`).join(),
    Error: errorName && printable(errorName),
    Message: errorMessage && printable(errorMessage),
    Result: result === undefined ? undefined : jsonLines(result).join('\n'),
  });
  const isHidden = !content && (state === 'succeeded' || state === 'failed');
  const hint = isHidden ? ' Add --content to see what is stored.' : '';
  // The fields of the lock are those that `show` has for every kind.
  return { data: { ...held, ...status }, text: `${facts}\n\n${describeNextCall(status)}${hint}` };
}

/** `forget once`: erases the result of a key. */
export async function forgetOnce(
  holdfast: Holdfast,
  key: string,
  { yes = false } = {},
): Promise<CommandResult> {
  const control = onceControl(holdfast, key);
  const { state } = (await control.status()) ?? {};
  const title = printable(key);
  const refusal = (text: string) => ({ data: false, text, exitCode: EXIT.no });
  const nothing = refusal(`Nothing is stored for ${title} ${describePlace(holdfast)}.`);
  if (state === 'running') {
    return refusal(`${title} is running, and has no result yet. \`end once\` interrupts it.`);
  }
  if (state === undefined || state === 'forgotten') return nothing;
  if (!yes && !(await confirm(`Forget the result of ${title}? ${FORGET_EFFECT}`))) {
    return { ...UNCHANGED, data: false };
  }
  return (await control.forget()) ? { data: true, text: `Forgotten. ${FORGET_EFFECT}` } : nothing;
}

function describeEnd({ state, until, runsAgain }: OnceStatus): Record<string, string | undefined> {
  const time = until === undefined ? undefined : isoTime(until);
  if (state === 'running' || state === 'died') return { 'Lease until': time };
  return runsAgain ? { Expired: time } : { 'Kept until': time ?? 'forever' };
}
