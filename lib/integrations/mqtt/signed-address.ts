import { hash } from 'node:crypto';
import {
  ALGORITHM,
  type AwsCredentials,
  encodeUriPart,
  scopeOf,
  signatureOf,
} from '../../core/util/signature.ts';

/** Parameters of a signed address. */
export interface SignedAddress {
  /** `<id>-ats.iot.<region>.amazonaws.com` */
  readonly host: string;
  readonly region: string;
  readonly credentials: AwsCredentials;
}

const SERVICE = 'iotdevicegateway';
const PATH = '/mqtt';
/** The longest that AWS IoT Core accepts. The address is used at once. */
const VALID_SECONDS = 86_400;

/**
 * Creates the address of a WebSocket to AWS IoT Core, signed with Signature Version 4. Unlike other
 * services, IoT Core expects the session token outside of the signature.
 */
export function signedAddress(
  { host, region, credentials }: SignedAddress,
  nowMs: number,
  scheme: 'wss' | 'ws' = 'wss',
): string {
  const { accessKeyId, secretAccessKey, sessionToken } = credentials;
  const scope = scopeOf(nowMs, region, SERVICE);
  const query = [
    `X-Amz-Algorithm=${ALGORITHM}`,
    `X-Amz-Credential=${encodeUriPart(`${accessKeyId}/${scope.text}`)}`,
    `X-Amz-Date=${scope.time}`,
    `X-Amz-Expires=${VALID_SECONDS}`,
    'X-Amz-SignedHeaders=host',
  ].join('&');
  const request = ['GET', PATH, query, `host:${host}`, '', 'host', hash('sha256', '')].join('\n');
  const signature = signatureOf(request, scope, secretAccessKey);
  const token =
    sessionToken === undefined ? '' : `&X-Amz-Security-Token=${encodeURIComponent(sessionToken)}`;
  return `${scheme}://${host}${PATH}?${query}&X-Amz-Signature=${signature}${token}`;
}
