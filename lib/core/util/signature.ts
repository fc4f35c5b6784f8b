import type { KeyObject } from 'node:crypto';
import { createHmac, createSecretKey, hash } from 'node:crypto';
import { posix } from 'node:path';

/** AWS Signature Version 4, for the requests that this library signs itself. */

export const ALGORITHM = 'AWS4-HMAC-SHA256';

/** AWS credentials. */
export interface AwsCredentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string | undefined;
}

/** Time, region and service that a signature is valid for. */
interface SignatureScope {
  /** Value of the `x-amz-date` header: `20260101T120000Z`. */
  readonly time: string;
  /** `<day>/<region>/<service>/aws4_request` */
  readonly text: string;
}

export function scopeOf(nowMs: number, region: string, service: string): SignatureScope {
  const now = new Date(nowMs).toISOString();
  const day = now.slice(0, 4) + now.slice(5, 7) + now.slice(8, 10);
  const time = now.slice(11, 13) + now.slice(14, 16) + now.slice(17, 19);
  return { time: `${day}T${time}Z`, text: `${day}/${region}/${service}/aws4_request` };
}

/** Encodes all but the unreserved characters of RFC 3986. `encodeURIComponent` spares five more. */
export function encodeUriPart(text: string): string {
  const escaped = (character: string) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`;
  return encodeURIComponent(text).replace(/[!'()*]/g, escaped);
}

/** Returns a path as it is signed: normalized, and encoded once more than it is sent. */
export function canonicalPath(path: string): string {
  return path === '/' ? path : posix.normalize(path).split('/').map(encodeUriPart).join('/');
}

/** Returns a header's value as it is signed: trimmed, and with single spaces. */
export function canonicalValue(value: string): string {
  return value.replace(/[ \t\r\n]+/g, ' ').replace(/^ | $/g, '');
}

/** Signs a canonical request: method, path, query, headers, header names, hash of the body. */
export function signatureOf(
  canonicalRequest: string,
  { time, text }: SignatureScope,
  secretAccessKey: string,
): string {
  const signed = [ALGORITHM, time, text, hash('sha256', canonicalRequest)].join('\n');
  return createHmac('sha256', keyFor(text, secretAccessKey)).update(signed).digest('hex');
}

/** The last key. Deriving one takes half the time of a signature, and it is valid for a day. */
let last: { readonly of: string; readonly key: KeyObject } | undefined;

function keyFor(scope: string, secretAccessKey: string): KeyObject {
  const of = `${scope} ${secretAccessKey}`;
  if (last?.of !== of) {
    const key = scope
      .split('/')
      .reduce<Buffer>(
        (secret, part) => createHmac('sha256', secret).update(part).digest(),
        Buffer.from(`AWS4${secretAccessKey}`),
      );
    last = { of, key: createSecretKey(key) };
  }
  return last.key;
}
