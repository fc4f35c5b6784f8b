import type { MqttClient } from 'mqtt';
import type { Clock } from '../../core/util/clock.ts';
import { HoldfastError } from '../../core/util/errors.ts';
import { warn } from '../../core/util/warn.ts';

/** Longest time until the broker accepts a connection. */
const CONNECT_TIMEOUT_MS = 10_000;
/** The shortest interval that AWS IoT Core accepts. */
const KEEPALIVE_SECONDS = 30;
/** Returned instead of a quality of service if the broker refuses a topic. */
const REFUSED = 128;

/**
 * Connects to a broker and waits until it accepts the connection. If it refuses, for example
 * because of a wrong signature, it closes the WebSocket without an error. So every early end is a
 * failure.
 *
 * @throws HoldfastError `peer-missing` without `mqtt` 5; Error if the connection fails
 */
export async function connect(
  address: string,
  clientId: string,
  clock: Clock,
  signal: AbortSignal,
): Promise<MqttClient> {
  const { connect: open } = await loadMqtt();
  const client = open(address, {
    clientId,
    clean: true,
    protocolVersion: 4,
    keepalive: KEEPALIVE_SECONDS,
    // MqttHints reconnects by itself, because a signed address works only once.
    reconnectPeriod: 0,
    resubscribe: false,
    connectTimeout: CONNECT_TIMEOUT_MS,
  });
  return new Promise((resolve, reject) => {
    const settle = (act: () => void) => {
      timer.cancel();
      signal.removeEventListener('abort', fail);
      client.removeListener('close', fail);
      act();
    };
    const fail = () =>
      settle(() => {
        client.end(true);
        reject(new Error('the MQTT broker did not accept the connection'));
      });
    const timer = clock.startTimer(CONNECT_TIMEOUT_MS, fail);
    client.on('error', () => {});
    client.once('close', fail);
    client.once('connect', () => settle(() => resolve(client)));
    signal.addEventListener('abort', fail, { once: true });
    if (signal.aborted) fail();
  });
}

/**
 * Subscribes to a topic filter. Returns false if the broker refuses, or the connection ends. One
 * filter per request, because the client fails the whole request if one of them is refused.
 */
export async function subscribeTo(client: MqttClient, filter: string): Promise<boolean> {
  const grants = await client.subscribeAsync(filter, { qos: 1 }).catch(() => []);
  return grants.some(({ qos }) => qos !== REFUSED);
}

/** Ends the subscription to a topic, if there is a connection. */
export async function unsubscribeFrom(
  client: MqttClient | undefined,
  topic: string,
): Promise<void> {
  await client?.unsubscribeAsync(topic).catch(() => {});
}

/** Loads the optional peer. @throws HoldfastError `peer-missing` without `mqtt` 5 */
export async function loadMqtt(): Promise<typeof import('mqtt')> {
  try {
    const module = await import('mqtt');
    const mqtt = module.default ?? module;
    if ('subscribeAsync' in mqtt.MqttClient.prototype) return mqtt;
    throw new Error('the installed version is too old');
  } catch (cause) {
    const message = 'hints over MQTT need version 5 of the package mqtt: npm install mqtt@5';
    // Connections are made in the background, where no caller would see the error.
    warn('HOLDFAST_PEER_MISSING', message);
    throw new HoldfastError('peer-missing', message, { cause });
  }
}
