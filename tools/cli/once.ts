import type { Holdfast } from '../../lib/api/holdfast.ts';
import { runtimeOf } from '../../lib/core/runtime/runtime.ts';
import { type OnceStatus, onceControl } from '../../lib/extras/jobs/once-control.ts';
import {
  inspectTransactionKey,
  type TransactionKeyStatus,
} from '../../lib/transaction/key-status.ts';
import { inspectResource } from '../admin/inspect.ts';
import { formatCommand } from '../admin/shell-command.ts';
import { formatFacts, isoTime, jsonLines, printable } from '../admin/text.ts';
import {
  describeNextCall,
  describeNextTransaction,
  FORGET_EFFECT,
  NO_RECORD_CAUTION,
} from '../admin/wording.ts';
import { type CommandResult, confirm, EXIT, UNCHANGED } from './result.ts';
import { describePlace } from './scan.ts';

/** `show once`: says what has happened under a key of `once` or of a transaction. */
export async function showOnce(
  holdfast: Holdfast,
  key: string,
  { content = false } = {},
): Promise<CommandResult> {
  const [status, held, transaction] = await Promise.all([
    onceControl(holdfast, key).status({ content }),
    inspectResource(holdfast, { kind: 'once', name: key }),
    inspectTransactionKey(runtimeOf(holdfast), key, { content }),
  ]);
  if (status === undefined && transaction === undefined) {
    const finding = `No run of ${printable(key)} is recorded ${describePlace(holdfast)}.`;
    return { data: held ?? null, text: `${finding}\n${NO_RECORD_CAUTION}`, exitCode: EXIT.no };
  }
  const parts = [
    status && describeRun(status, held, { content }),
    transaction && describeTransaction(transaction, { content }),
  ];
  // The fields of the lock are those that `show` has for every kind.
  const data = { ...held, key, ...status, ...(transaction && { transaction }) };
  return { data, text: parts.filter((part) => part !== undefined).join('\n\n') };
}

const CONTENT_HINT = ' Add --content to see what is stored.';

function describeRun(
  status: OnceStatus,
  held: Awaited<ReturnType<typeof inspectResource>>,
  { content }: { readonly content: boolean },
): string {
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
  return `${facts}\n\n${describeNextCall(status)}${isHidden ? CONTENT_HINT : ''}`;
}

function describeTransaction(
  status: TransactionKeyStatus,
  { content }: { readonly content: boolean },
): string {
  const { state, since, until, result } = status;
  const facts = formatFacts({
    Transaction: state,
    Since: isoTime(since),
    'Kept until': isoTime(until),
    Result: result === undefined ? undefined : jsonLines(result).join('\n'),
  });
  const isHidden = !content && state === 'committed';
  return `${facts}\n\n${describeNextTransaction(status)}${isHidden ? CONTENT_HINT : ''}`;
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
    const command = formatCommand('end once', [key]);
    return refusal(`${title} is running, and has no result yet. \`${command}\` interrupts it.`);
  }
  if (state === undefined || state === 'forgotten') {
    const transaction = await inspectTransactionKey(runtimeOf(holdfast), key);
    if (transaction?.state !== 'committed') return nothing;
    return refusal(`${title} is the key of a transaction, and can't be forgotten. Use a new key.`);
  }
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
