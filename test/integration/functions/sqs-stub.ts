import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { systemClock } from '../../../lib/core/util/clock.ts';
import { LocalQueue, type LocalQueueOptions } from './local-queue.ts';

export interface SqsStub extends AsyncDisposable {
  readonly queueUrl: string;
  readonly queue: LocalQueue;
  /** Message group of each message, which SQS uses for fairness. */
  readonly groups: (string | undefined)[];
  /** Time at which the queue says that it was created. */
  readonly createdSeconds: number;
}

/** Options for a queue that gets no messages. */
export const UNREAD = { visibilityMs: 1_000, receivesMax: 1, consume: async () => {} };

interface SendMessage {
  readonly MessageBody: string;
  readonly DelaySeconds?: number;
  readonly MessageGroupId?: string;
}

/**
 * Starts a server with the operations of SQS that the functions use. Calls `consume` with each
 * message, as Lambda does.
 *
 * @param secondMs real duration of a second of delay
 * @param ageSeconds time for which the queue says that it has existed
 */
export async function startSqs(
  options: Omit<LocalQueueOptions, 'clock'>,
  secondMs: number,
  ageSeconds = 0,
): Promise<SqsStub> {
  const queue = new LocalQueue({ clock: systemClock, ...options });
  const groups: (string | undefined)[] = [];
  const createdSeconds = Math.floor(Date.now() / 1_000) - ageSeconds;
  const server = createServer(async (request, response) => {
    const respond = (status: number, body: object) => {
      response.writeHead(status, { 'content-type': 'application/x-amz-json-1.0' });
      response.end(JSON.stringify(body));
    };
    if (request.headers['x-amz-target'] === 'AmazonSQS.GetQueueAttributes') {
      return respond(200, { Attributes: { CreatedTimestamp: `${createdSeconds}` } });
    }
    if (request.headers['x-amz-target'] !== 'AmazonSQS.SendMessage') {
      return respond(400, { __type: 'InvalidAction' });
    }
    const message = (await json(request)) as SendMessage;
    const { MessageBody, DelaySeconds = 0, MessageGroupId } = message;
    groups.push(MessageGroupId);
    queue.send(MessageBody, DelaySeconds * secondMs);
    const MD5OfMessageBody = createHash('md5').update(MessageBody).digest('hex');
    respond(200, { MessageId: `message-${queue.sent}`, MD5OfMessageBody });
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  return {
    queueUrl: `http://127.0.0.1:${port}/000000000000/sentinel`,
    queue,
    groups,
    createdSeconds,
    async [Symbol.asyncDispose]() {
      queue.stop();
      server.closeAllConnections();
      server.close();
      await once(server, 'close');
    },
  };
}
