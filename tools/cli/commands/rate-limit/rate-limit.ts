import type { Holdfast } from '../../../../lib/api/holdfast.ts';
import {
  describeBucket,
  RESET_EFFECT,
  SEVERAL_BUCKETS,
} from '../../../admin/format/rate-limits.ts';
import { formatCommand } from '../../../admin/format/shell-command.ts';
import { formatFacts, isoTime, printable } from '../../../admin/format/text.ts';
import { inspectRateLimit, type RateLimitKey, resetRateLimit } from '../../../admin/rate-limits.ts';
import type { Context } from '../../context.ts';
import { type CommandResult, EXIT, UNCHANGED } from '../../terminal/result.ts';
import { describePlace } from '../../terminal/scan.ts';

/** `show rate-limit`: shows what a key has left. */
export async function showRateLimit(
  holdfast: Holdfast,
  target: RateLimitKey,
): Promise<CommandResult> {
  const buckets = await inspectRateLimit(holdfast, target);
  if (buckets.length === 0) return { ...unused(holdfast, target), data: buckets };
  const parts = buckets.map((bucket) => formatFacts(describeBucket(bucket, isoTime)));
  if (parts.length > 1) parts.push(SEVERAL_BUCKETS);
  return { data: buckets, text: parts.join('\n\n') };
}

/** `reset rate-limit`: fills the bucket of a key. */
export async function resetKey(
  { holdfast, terminal }: Context,
  target: RateLimitKey,
  { yes = false } = {},
): Promise<CommandResult> {
  if (!yes && !(await terminal.confirm(`Reset ${buildTitle(target)}? ${RESET_EFFECT}`))) {
    return { ...UNCHANGED, data: false };
  }
  if (await resetRateLimit(holdfast, target)) return { data: true, text: `Reset. ${RESET_EFFECT}` };
  return { ...unused(holdfast, target), data: false };
}

function unused(holdfast: Holdfast, target: RateLimitKey): Omit<CommandResult, 'data'> {
  const text =
    `No recent use of ${buildTitle(target)} is recorded ${describePlace(holdfast)}, ` +
    `so its bucket is full. \`${formatCommand('ls rate-limit')}\` lists the names.`;
  return { text, exitCode: EXIT.no };
}

function buildTitle({ name, key = '' }: RateLimitKey): string {
  const which = key === '' ? 'without a key' : `with the key ${printable(key)}`;
  return `rate limit ${printable(name)} ${which}`;
}
