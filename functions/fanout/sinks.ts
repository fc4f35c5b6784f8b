import type { DynamoDB, UpdateItemInput } from '@aws-sdk/client-dynamodb';
import { EventBridgeClient, PutEventsCommand } from '@aws-sdk/client-eventbridge';
import type { HintMessage } from '../../lib/integrations/mqtt/message.ts';
import { topicOf } from '../../lib/integrations/mqtt/topic.ts';
import { openQueue, type Watched } from '../sentinel/queue.ts';
import { parkStart } from '../sentinel/rows.ts';
import { CLIENT_SETTINGS, type fanOutSettings } from '../settings.ts';
import { type EventEntry, errorsOfEntries } from './entries.ts';
import type { Sinks } from './fan-out.ts';

type Settings = ReturnType<typeof fanOutSettings>;

/** Creates the clients for the event bus, the broker and the sentinel's queue. */
export async function openSinks({ table, push, sentinelQueueUrl }: Settings): Promise<Sinks> {
  const client = new EventBridgeClient(CLIENT_SETTINGS);
  return {
    putEvents: (entries) => putEvents(client, entries),
    sendHint: push && (await openBroker(push)),
    sendStart: sentinelQueueUrl === undefined ? undefined : await openStarts(sentinelQueueUrl),
    parkStart: openParking(table),
  };
}

async function putEvents(
  client: EventBridgeClient,
  entries: readonly EventEntry[],
): Promise<readonly (string | undefined)[]> {
  const response = await client.send(new PutEventsCommand({ Entries: [...entries] }));
  return errorsOfEntries(entries.length, response.Entries ?? []);
}

async function openStarts(queueUrl: string): Promise<(watched: Watched) => Promise<void>> {
  const send = await openQueue(queueUrl);
  return (watched) => send({ kind: 'start', ...watched }, 0);
}

function openParking(TableName: string): (watched: Watched) => Promise<void> {
  let client: DynamoDB | undefined;
  return async (watched) => {
    // Loaded on demand, because a healthy fan-out never writes to the table.
    const sdk = await import('@aws-sdk/client-dynamodb');
    client ??= new sdk.DynamoDB(CLIENT_SETTINGS);
    const { key, update, names, values } = parkStart(TableName, watched, Date.now());
    await client.updateItem({
      TableName,
      Key: key,
      UpdateExpression: update,
      ExpressionAttributeNames: names,
      ExpressionAttributeValues: values,
    } as UpdateItemInput);
  };
}

async function openBroker(
  push: NonNullable<Settings['push']>,
): Promise<(hint: HintMessage) => Promise<void>> {
  // Loaded on demand, because most stacks have no push.
  const { IoTDataPlaneClient, PublishCommand } = await import('@aws-sdk/client-iot-data-plane');
  const { endpoint, topicRoot } = push;
  const address = endpoint.includes('://') ? endpoint : `https://${endpoint}`;
  const client = new IoTDataPlaneClient({ ...CLIENT_SETTINGS, endpoint: address });
  return async (hint) => {
    const topic = topicOf(topicRoot, hint);
    const payload = new TextEncoder().encode(JSON.stringify(hint));
    await client.send(new PublishCommand({ topic, payload, qos: 1 }));
  };
}
