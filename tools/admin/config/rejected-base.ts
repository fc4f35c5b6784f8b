import type { Holdfast } from '../../../lib/api/holdfast.ts';
import { config } from '../../../lib/config/index.ts';
import { shorten } from '../../../lib/core/util/shorten.ts';
import { describeRejections } from './rejections.ts';

/** Enough to repeat a failed query. The change is published already, and must not seem to hang. */
const QUERY_MAX_MS = 3_000;
/** Each reader of a large fleet can report issues of its own. */
const TEXT_MAX = 1_000;

/**
 * Returns a warning if readers reject the version that a change builds on, because they will most
 * likely reject the change too. Costs one query, and says nothing if that fails.
 */
export async function describeRejectedBase(
  holdfast: Holdfast,
  name: string,
  { base, version: published = base }: { readonly base: number; readonly version?: number },
): Promise<string | undefined> {
  if (base === 0) return undefined;
  const query = config(holdfast, name).readers({ timeoutMs: QUERY_MAX_MS });
  const reports = await query.catch(() => []);
  const accepted = reports
    .filter(({ state }) => state === 'applied')
    .reduce((newest, { version }) => Math.max(newest, version), 0);
  // An idle function's rejection of an older version counts until a reader has accepted a repair.
  const counts = (version: number) =>
    version === base || version === published || (version < base && version >= accepted);
  const rejections = reports.filter(
    ({ state, version }) => state === 'rejected' && counts(version),
  );
  const [newest] = describeRejections(name, rejections);
  if (newest === undefined) return undefined;
  const rejectsChange = rejections.some(({ version }) => version > base);
  const effect = rejectsChange
    ? "That version has this change, so those processes won't get it"
    : "Unless this change corrects that, those processes won't get it";
  return `${shorten(newest, TEXT_MAX)}. ${effect}`;
}
