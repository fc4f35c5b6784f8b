import { inspect } from 'node:util';
import { expect, test } from 'vitest';
import { MqttHints } from '../../../../lib/integrations/mqtt/index.ts';

const awsIot = { endpoint: 'ws://127.0.0.1:1', region: 'local', credentials: async () => ({}) };

test.each<[string, unknown, string]>([
  ['another scheme', { url: 'tcp://app:hush@127.0.0.1:1' }, 'begins with mqtt://'],
  ['no scheme', { url: 'app:hush@127.0.0.1:1' }, 'begins with mqtt://'],
  ['a password that is not encoded', { url: 'mqtt://app:hush#1@127.0.0.1:1' }, 'Encode'],
  ['two brokers', { url: 'mqtt://app:hush@127.0.0.1:1', awsIot }, 'either url or awsIot'],
  ['no object around it', 'mqtt://app:hush@127.0.0.1:1', '{ url }'],
])('the error for an address with %s shows no password', async (_, options, advice) => {
  const error = await (async () => new MqttHints(options as never))().catch((thrown) => thrown);
  expect(error).toMatchObject({
    code: 'invalid-argument',
    message: expect.stringContaining(advice),
  });
  expect(inspect(error)).not.toContain('hush');
});
