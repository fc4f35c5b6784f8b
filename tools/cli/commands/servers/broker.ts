import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { HoldfastError } from '../../../../lib/core/util/errors.ts';
import type { HintMessage } from '../../../../lib/integrations/mqtt/message.ts';
import { DEFAULT_TOPIC_ROOT, topicOf } from '../../../../lib/integrations/mqtt/topic.ts';

/** An MQTT broker on this machine, in place of AWS IoT Core. */
export interface Broker extends AsyncDisposable {
  readonly port: number;
  publish(hint: HintMessage): Promise<void>;
}

const HOST = '127.0.0.1';

/**
 * Starts a broker. Returns `undefined` if the optional peer `aedes` is missing or older than 1. Processes
 * then find changes by polling.
 *
 * @throws HoldfastError `local-table-in-use` when the port is taken
 */
export async function startBroker(port: number): Promise<Broker | undefined> {
  const library = await import('aedes').catch(() => undefined);
  if (library?.Aedes?.createBroker === undefined) return undefined;
  const broker = await library.Aedes.createBroker();
  const close = () => new Promise<void>((resolve) => broker.close(() => resolve()));
  const server = createServer((socket) => broker.handle(socket));
  try {
    await once(server.listen(port, HOST), 'listening');
  } catch (cause) {
    await close();
    const message = `port ${port}, needed for hints, is in use: choose another --port`;
    throw new HoldfastError('local-table-in-use', message, { cause });
  }
  return {
    port: (server.address() as AddressInfo).port,
    publish: (hint) =>
      new Promise((resolve, reject) => {
        const topic = topicOf(DEFAULT_TOPIC_ROOT, hint);
        const packet = { cmd: 'publish', qos: 1, retain: false, dup: false } as const;
        broker.publish({ ...packet, topic, payload: JSON.stringify(hint) }, (error) =>
          error ? reject(error) : resolve(),
        );
      }),
    async [Symbol.asyncDispose]() {
      server.close();
      await close();
    },
  };
}
