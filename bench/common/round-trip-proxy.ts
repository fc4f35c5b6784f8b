import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { PreciseTimer } from './precise-timer.ts';

/**
 * Runs `work` with the port of a proxy for a server on loopback. The proxy holds each response back
 * until `roundTripMs` after its request, so that the server's own time counts toward the round trip.
 */
export async function withRoundTrip<Result>(
  serverPort: number,
  roundTripMs: number,
  work: (port: number) => Promise<Result>,
): Promise<Result> {
  const timer = new PreciseTimer();
  const proxy = createServer({ noDelay: true }, (client) => {
    const server = connect({ port: serverPort, host: '127.0.0.1', noDelay: true });
    let due: Promise<void> = Promise.resolve();
    client.on('data', (chunk) => {
      due = timer.wait(roundTripMs);
      server.write(chunk);
    });
    server.on('data', (chunk) => void due.then(() => client.write(chunk)));
    client.on('error', () => {}).on('close', () => server.destroy());
    server.on('error', () => {}).on('close', () => client.destroy());
  }).listen(0, '127.0.0.1');
  await once(proxy, 'listening');
  try {
    return await work((proxy.address() as AddressInfo).port);
  } finally {
    proxy.close();
  }
}
