/** SQS and EventBridge on loopback, with the operations that `events resend` uses. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';

interface Stored {
  readonly id: string;
  readonly body: string;
  isHidden: boolean;
}

interface Entry {
  readonly Detail: string;
  readonly EventBusName: string;
  readonly Time: number;
  readonly ReceiptHandle: string;
}

interface Input {
  readonly Entries: readonly Entry[];
  readonly MaxNumberOfMessages: number;
  readonly Name: string;
}

export class FailureQueue implements Disposable {
  messages: Stored[];
  /** The entries that the bus has accepted. */
  readonly events: Entry[] = [];
  buses = ['bus'];
  /** Returns the error code for an event that the bus refuses. */
  refuse: (name: string) => string | undefined = () => undefined;
  /** Called before each request. Returns the type of an error to respond with. */
  onRequest: (operation: string) => string | undefined = () => undefined;
  readonly #server = createServer(async (request, response) => {
    const [, operation = ''] = `${request.headers['x-amz-target']}`.split('.');
    const input = (await json(request)) as Input;
    const isMissing = operation === 'DescribeEventBus' && !this.buses.includes(input.Name);
    const __type = this.onRequest(operation) ?? (isMissing && 'ResourceNotFoundException');
    response.writeHead(__type ? 400 : 200, { 'content-type': 'application/x-amz-json-1.0' });
    response.end(JSON.stringify(__type ? { __type } : this.#serve(operation, input)));
  });

  static async start(bodies: readonly string[]): Promise<FailureQueue> {
    const queue = new FailureQueue(bodies);
    await once(queue.#server.listen(0, '127.0.0.1'), 'listening');
    return queue;
  }

  private constructor(bodies: readonly string[]) {
    this.messages = bodies.map((body, index) => ({ id: `${index}`, body, isHidden: false }));
  }

  get endpoint(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  get url(): string {
    return `${this.endpoint}/123456789012/failures`;
  }

  /** Names in the events that the bus has accepted, sorted. */
  get names(): string[] {
    return this.events.map(({ Detail }): string => JSON.parse(Detail).name).sort();
  }

  [Symbol.dispose](): void {
    this.#server.close().closeAllConnections();
  }

  #serve(operation: string, { Entries, MaxNumberOfMessages }: Input): object {
    const visible = this.messages.filter(({ isHidden }) => !isHidden);
    const isNamed = ({ id }: Stored) => Entries.some(({ ReceiptHandle }) => ReceiptHandle === id);
    switch (operation) {
      case 'GetQueueAttributes':
        return {
          Attributes: {
            ApproximateNumberOfMessages: `${visible.length}`,
            ApproximateNumberOfMessagesNotVisible: `${this.messages.length - visible.length}`,
          },
        };
      case 'ReceiveMessage':
        return { Messages: visible.slice(0, MaxNumberOfMessages).map(receive) };
      case 'DeleteMessageBatch':
        this.messages = this.messages.filter((message) => !isNamed(message));
        return {};
      case 'ChangeMessageVisibilityBatch':
        for (const message of this.messages.filter(isNamed)) message.isHidden = false;
        return {};
      case 'PutEvents':
        return { Entries: Entries.map((entry) => this.#put(entry)) };
      default:
        return {};
    }
  }

  #put(entry: Entry): object {
    const ErrorCode = this.refuse(JSON.parse(entry.Detail).name);
    if (ErrorCode !== undefined) return { ErrorCode };
    // Like EventBridge, which accepts events for a bus that doesn't exist.
    if (this.buses.includes(entry.EventBusName)) this.events.push(entry);
    return { EventId: 'id' };
  }
}

function receive(message: Stored): object {
  message.isHidden = true;
  const { id, body: Body } = message;
  const MD5OfBody = createHash('md5').update(Body).digest('hex');
  return { MessageId: id, ReceiptHandle: id, Body, MD5OfBody };
}
