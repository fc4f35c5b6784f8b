/** Makes the key in the table from the caller and the `Idempotency-Key` header. */
import { createHash } from 'node:crypto';
import { InvalidArgumentError } from '../../core/util/errors.ts';

/** What a template string, `String`, or JSON makes of a missing id, alone or after a tenant. */
const MISSING_CALLERS = [
  /(?<![a-z])undefined(?![a-z])|\[object /,
  /(^|[/:#|,[]|^[a-z]+[-_])(null|NaN)($|[/:#|,\]])/,
  // An id in base64 can end with a slash, but has uppercase letters.
  /^\s*$|^[a-z\d_-]*[/:#|]$/,
];
/** The same in a client, all of whose requests would share the key. */
const MISSING_KEY = /^(undefined|null|NaN|\[object \w+\]| *)$/;
/** The draft has a quoted string, and most clients send a bare one. Its comma joins two headers. */
const HEADER = /^"((?:[^"\\]|\\["\\]){1,255})"$|^([^",][^,]{0,254})$/;

/** @throws `invalid-argument` if users might share this name, and so get each other's responses */
export function checkCaller(caller: unknown): void {
  if (typeof caller === 'string' && !MISSING_CALLERS.some((shape) => shape.test(caller))) return;
  throw new InvalidArgumentError('caller', "the authenticated user's id, as a string", caller);
}

/**
 * Returns a hash, which is short and plain enough for a provider, and doesn't show the caller.
 * Stored responses are found by it, so it must never change.
 *
 * @returns `undefined` if the header is no valid key
 */
export function buildKey(caller: string, header: string): string | undefined {
  const [, quoted, bare] = HEADER.exec(header.trim()) ?? [];
  const id = quoted?.replace(/\\(.)/g, '$1') ?? bare ?? '';
  if (/[^ -~]/.test(id) || MISSING_KEY.test(id)) return undefined;
  const hash = createHash('sha256').update(JSON.stringify([caller, id]));
  return `http/${hash.digest('hex').slice(0, 32)}`;
}
