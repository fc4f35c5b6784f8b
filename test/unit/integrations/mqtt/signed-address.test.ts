import { SignatureV4 } from '@smithy/signature-v4';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { signedAddress } from '../../../../lib/integrations/mqtt/signed-address.ts';
import { propertySeed } from '../../../support/runner/seed.ts';
import { Sha256 } from '../../../support/system/sha256.ts';

const host = 'abc-ats.iot.eu-west-1.amazonaws.com';
const region = 'eu-west-1';
const keys = { accessKeyId: 'AKIDEXAMPLE', secretAccessKey: 'wJalrXUtnFEMI/K7MDENG+bPxRfiCY' };
const nowMs = Date.UTC(2026, 10, 22, 23, 59, 59, 7);

async function queryOfSdk(credentials: typeof keys) {
  const signer = new SignatureV4({
    ...{ credentials, region, service: 'iotdevicegateway', sha256: Sha256 as never },
    applyChecksum: false,
  });
  const request = { method: 'GET', protocol: 'wss:', hostname: host, path: '/mqtt' };
  const { query } = await signer.presign(
    { ...request, headers: { host }, query: {} },
    { signingDate: new Date(nowMs), expiresIn: 86_400 },
  );
  return query;
}

describe('a signed address', () => {
  test('is signed as the SDK signs it', async () => {
    const property = fc.property(fc.string(), async (accessKeyId) => {
      const credentials = { ...keys, accessKeyId };
      const address = new URL(signedAddress({ host, region, credentials }, nowMs));
      expect(address.origin).toBe(`wss://${host}`);
      expect(address.pathname).toBe('/mqtt');
      expect(Object.fromEntries(address.searchParams)).toEqual(await queryOfSdk(credentials));
    });
    await fc.assert(property, { seed: propertySeed(), examples: [[keys.accessKeyId]] });
  });

  test('includes the session token, but not in the signature', () => {
    const sign = (sessionToken?: string) =>
      signedAddress({ host, region, credentials: { ...keys, sessionToken } }, nowMs);
    expect(sign('a+/=')).toBe(`${sign()}&X-Amz-Security-Token=a%2B%2F%3D`);
  });
});
