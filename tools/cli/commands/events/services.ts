import type { EventBridge } from '@aws-sdk/client-eventbridge';
import { errorsOfEntries } from '../../../../functions/fanout/entries.ts';
import { CLIENT_SETTINGS } from '../../../../functions/settings.ts';
import { HoldfastError } from '../../../../lib/core/util/errors.ts';
import { stringifyThrown } from '../../../../lib/core/util/reason.ts';
import { misuse } from '../../../admin/misuse.ts';
import type { ProxyConnections } from '../../aws/proxy.ts';
import { HIDDEN_SECONDS, type Message, type Services } from './resend.ts';

/** Any wait makes SQS ask all its servers, so that a false empty response is rare. */
const WAIT_SECONDS = 2;
/** Most messages in one request to SQS. */
const BATCH = 10;
/** A person's network is slower than Lambda's, and a request for messages waits. */
const TIMEOUTS = {
  ...CLIENT_SETTINGS.requestHandler,
  connectionTimeout: 5_000,
  requestTimeout: 10_000,
};

interface Connection {
  readonly proxy: ProxyConnections | undefined;
  readonly warn: (warning: string) => void;
}

/** Connects to the queue of failures, and to the buses of its events. @throws `peer-missing` */
export async function openServices(
  QueueUrl: string,
  { proxy, warn }: Connection,
): Promise<Services & Disposable> {
  const sdk = await loadClients();
  const requestHandler = { ...TIMEOUTS, ...(proxy?.clientConfig?.requestHandler as object) };
  const { origin, hostname } = new URL(QueueUrl);
  // The queue and its fan-out are in one Region, which need not be the profile's.
  const region = /(?:^|\.)sqs(?:-fips)?\.([a-z]+(?:-[a-z]+)+-\d+)\./.exec(hostname)?.[1];
  const settings = {
    ...(proxy?.clientConfig as object),
    requestHandler,
    ...(region && { region }),
  };
  // A URL outside AWS names an emulator. One of AWS leaves the choice to `--endpoint-url`.
  const place = region === undefined ? { endpoint: origin } : { useQueueUrlAsEndpoint: false };
  const sqs = new sdk.SQS({ ...settings, ...place });
  const bridge = new sdk.EventBridge(settings);
  const checked = new Map<string, Promise<void>>();
  const ofQueue = <Result>(request: Promise<Result>) =>
    request.catch((cause) => Promise.reject(queueError(cause)));
  return {
    async count() {
      const names = [
        'ApproximateNumberOfMessages',
        'ApproximateNumberOfMessagesNotVisible',
      ] as const;
      const asking = sqs.getQueueAttributes({ QueueUrl, AttributeNames: [...names] });
      const { Attributes } = await ofQueue(asking);
      return names.reduce((sum, name) => sum + Number(Attributes?.[name] ?? 0), 0);
    },
    async receive() {
      const { Messages = [] } = await ofQueue(
        sqs.receiveMessage({
          QueueUrl,
          MaxNumberOfMessages: BATCH,
          WaitTimeSeconds: WAIT_SECONDS,
          VisibilityTimeout: HIDDEN_SECONDS,
        }),
      );
      return Messages.map(
        ({ MessageId: id = '', Body: body = '', ReceiptHandle: handle = '' }) => ({
          id,
          body,
          handle,
        }),
      );
    },
    async remove(messages) {
      const removing = sqs.deleteMessageBatch({ QueueUrl, Entries: entriesOf(messages) });
      const [failed] = (await ofQueue(removing)).Failed ?? [];
      if (failed !== undefined) throw queueError(`a note was not deleted: ${failed.Code}`);
    },
    async release(messages) {
      for (let at = 0; at < messages.length; at += BATCH) {
        const batch = entriesOf(messages.slice(at, at + BATCH));
        const Entries = batch.map((entry) => ({ ...entry, VisibilityTimeout: 0 }));
        await sqs.changeMessageVisibilityBatch({ QueueUrl, Entries });
      }
    },
    requireBus(name) {
      return checked.getOrInsertComputed(name, () => checkBus(bridge, name, warn));
    },
    async putEvents(entries) {
      const { Entries = [] } = await bridge.putEvents({ Entries: [...entries] });
      return errorsOfEntries(entries.length, Entries);
    },
    [Symbol.dispose]() {
      sqs.destroy();
      bridge.destroy();
    },
  };
}

function entriesOf(messages: readonly Message[]) {
  return messages.map(({ handle }, index) => ({ Id: `${index}`, ReceiptHandle: handle }));
}

async function checkBus(
  bridge: EventBridge,
  Name: string,
  warn: Connection['warn'],
): Promise<void> {
  try {
    await bridge.describeEventBus({ Name });
  } catch (cause) {
    if ((cause as Error).name !== 'ResourceNotFoundException') {
      // Another account's bus may allow only `PutEvents`.
      return warn(`could not check that the bus ${Name} exists: ${stringifyThrown(cause)}`);
    }
    const message = `the event bus ${Name} does not exist. To send to another one, add --bus <name>`;
    throw misuse(message, { cause });
  }
}

function queueError(cause: unknown): HoldfastError {
  const text = stringifyThrown(cause);
  if (/QueueDoesNotExist|NonExistentQueue|InvalidAddress/.test(text)) {
    const message = 'there is no queue with this URL. To find it, run: aws sqs list-queues';
    return misuse(message, { cause });
  }
  const code = /AccessDenied|Credentials|Token/.test(text) ? 'access-denied' : 'store-unavailable';
  const message = `the queue of failures: ${text}. It is safe to repeat the command`;
  return new HoldfastError(code, message, { cause });
}

async function loadClients() {
  try {
    const { EventBridge } = await import('@aws-sdk/client-eventbridge');
    const { SQS } = await import('@aws-sdk/client-sqs');
    return { EventBridge, SQS };
  } catch (cause) {
    const message =
      'this command needs two more packages: ' +
      'npm install --save-dev @aws-sdk/client-eventbridge @aws-sdk/client-sqs';
    throw new HoldfastError('peer-missing', message, { cause });
  }
}
