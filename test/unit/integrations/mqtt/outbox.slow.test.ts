import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { Aedes } from 'aedes';
import { expect, onTestFinished, test, vi } from 'vitest';
import { guarantee } from '../../../mutation/control.ts';
import { type Library, loadLibrary } from '../../../mutation/load.ts';

const until = (isSo: () => unknown) => vi.waitUntil(isSo, { timeout: 10_000, interval: 5 });

/** Starts a broker, and a transport that reconnects only when the test advances its clock. */
async function setUp(lib: Library) {
  const received: string[] = [];
  const broker = await Aedes.createBroker({
    authorizePublish(_client, { payload }, done) {
      const { name, revision } = JSON.parse(String(payload));
      received.push(`${name} ${revision}`);
      if (name !== 'unanswered') done(name === 'forbidden' ? new Error('forbidden') : null);
    },
  });
  const accept = vi.fn((socket: Socket): unknown => broker.handle(socket));
  const server = createServer(accept).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `mqtt://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const { clock } = new lib.VirtualTable();
  const hints = new lib.MqttHints({ url, publishes: true, clock });
  onTestFinished(async () => {
    await hints.close();
    server.close();
    broker.close();
  });
  const publish = (name: string, revision = 1) =>
    hints.publish?.({ namespace: 'default', kind: 'config', name, revision });
  return { hints, publish, received, accept, clock };
}

guarantee(
  'the hint of a script that closes at once reaches the broker',
  { without: ['mqtt-drops-early-hints', 'mqtt-closes-before-its-hints'] },
  async (lib) => {
    const { hints, received } = await setUp(lib);
    const holdfast = new lib.Holdfast({ engine: new lib.MemoryEngine(), hints });
    await lib.config(holdfast, 'limits').publish(1);
    await holdfast.close();
    await Promise.all([hints.close(), hints.close()]);
    return received.length === 1;
  },
);

guarantee(
  'the newest of the waiting hints of a topic is sent, also without close()',
  { without: 'mqtt-older-hint-wins' },
  async (lib) => {
    const { publish, received } = await setUp(lib);
    for (const revision of [1, 3, 2]) publish('limits', revision);
    await until(() => received.length > 0);
    return received.join() === 'limits 3';
  },
);

guarantee(
  'only the hints of the last 1,000 topics wait for a connection',
  { without: 'mqtt-keeps-every-hint' },
  async (lib) => {
    const { publish, received } = await setUp(lib);
    for (let tenant = 0; tenant <= 1_000; tenant += 1) publish(`tenant-${tenant}`);
    await until(() => received.includes('tenant-1000 1'));
    return received[0] === 'tenant-1 1';
  },
);

guarantee(
  'the next connection gets the hints that have waited, but none that the broker has refused',
  { without: 'mqtt-repeats-refused-hint' },
  async (lib) => {
    const { hints, publish, received, clock } = await setUp(lib);
    publish('forbidden');
    await until(() => hints.lastError);
    publish('limits');
    await clock.advance(1_000);
    await until(() => received.length > 1);
    return received.join() === 'forbidden 1,limits 1';
  },
);

test('lastError names the permission to publish only if a hint was not acknowledged', async () => {
  const { hints, publish, accept, clock } = await setUp(await loadLibrary());
  publish('forbidden');
  const refusal = await until(() => hints.lastError).then(() => hints.lastError);
  expect(`${refusal}`).toContain('needs iot:Publish, which grantPush does not grant');
  await clock.advance(1_000);
  await until(() => hints.connected);
  accept.mock.lastCall?.[0].destroy();
  await until(() => hints.lastError !== refusal);
  expect(hints.lastError).toEqual(new Error('the MQTT broker closed the connection'));
});

test.each([
  ['hangs up', (socket: Socket) => socket.destroy()],
  ['is silent', (socket: Socket) => socket.on('error', () => {}).resume()],
  ['acknowledges no hint', undefined],
])('close() gives up on a broker that %s', async (_, behavior) => {
  const { hints, publish, accept } = await setUp(await loadLibrary());
  if (behavior !== undefined) accept.mockImplementation(behavior);
  publish('unanswered');
  await until(() => accept.mock.calls.length > 0);
  const late = once(AbortSignal.timeout(2_000), 'abort');
  expect(await Promise.race([hints.close().then(() => 'closed'), late])).toBe('closed');
});
