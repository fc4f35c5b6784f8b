import type { DynamoDBClientConfig } from '@aws-sdk/client-dynamodb';
import { broken, type Finding, holds, INTERRUPTED, skipped } from './finding.ts';
import type { Fixture } from './fixture.ts';
import { withRequestTimeout } from './request-timeout.ts';

/** Lambda can take several minutes before it reads the stream of a new stack. */
export const FIRST_EVENT_MS_MAX = 600_000;
const FORGET = () => undefined;

/** Releases a lock again and again, until the stack's event bus delivers an event about it. */
export async function checkBus(
  fixture: Fixture,
  bus: string,
  tableConfig: DynamoDBClientConfig = {},
  signal?: AbortSignal,
): Promise<Finding> {
  const { clock } = fixture;
  const name = fixture.name('announced');
  const subscription = await subscribeTo(bus, name, fixture.random.id(), sharedConfig(tableConfig));
  if (subscription === undefined) {
    return skipped('install @aws-sdk/client-eventbridge and @aws-sdk/client-sqs for this check');
  }
  await using holdfast = fixture.open('announced');
  const beganMs = clock.monotonicMs();
  try {
    while (clock.monotonicMs() - beganMs < FIRST_EVENT_MS_MAX) {
      if (signal?.aborted) return INTERRUPTED;
      const changedMs = clock.monotonicMs();
      await holdfast.lock(name).using(async () => {});
      if (!(await subscription.receives())) continue;
      const tookMs = Math.round(clock.monotonicMs() - changedMs);
      return holds(`the release of a lock was announced after ${tookMs} ms`);
    }
    const seconds = FIRST_EVENT_MS_MAX / 1_000;
    return broken(`no event from ${bus} for ${seconds} s: look at the log of the fan-out function`);
  } finally {
    await subscription.close();
  }
}

type SharedConfig = Pick<DynamoDBClientConfig, 'region' | 'credentials' | 'requestHandler'>;

/** Keeps the way to AWS, such as a proxy, and leaves out the endpoint, which is the table's. */
function sharedConfig({ endpoint: _, ...shared }: DynamoDBClientConfig): SharedConfig {
  return shared;
}

interface Subscription {
  /** Waits up to five seconds for an event. */
  receives(): Promise<boolean>;
  close(): Promise<void>;
}

/** Creates a queue, and a rule that sends the events of one name there. */
async function subscribeTo(
  bus: string,
  name: string,
  id: string,
  config: SharedConfig,
): Promise<Subscription | undefined> {
  const sdk = await loadSdk();
  if (sdk === undefined) return undefined;
  const events = new sdk.EventBridgeClient(withRequestTimeout(config));
  const queues = new sdk.SQSClient(withRequestTimeout(config));
  const own = `holdfast-verify-${id}`;
  const targets = { Rule: own, EventBusName: bus };
  const rule = { Name: own, EventBusName: bus };
  const { QueueUrl } = await queues.send(new sdk.CreateQueueCommand({ QueueName: own }));
  const close = async () => {
    const Ids = ['queue'];
    await events.send(new sdk.RemoveTargetsCommand({ ...targets, Ids })).catch(FORGET);
    await events.send(new sdk.DeleteRuleCommand(rule)).catch(FORGET);
    await queues.send(new sdk.DeleteQueueCommand({ QueueUrl })).catch(FORGET);
    // A given handler shares its connections with the table's client, which still needs them.
    if (config.requestHandler !== undefined) return;
    events.destroy();
    queues.destroy();
  };
  try {
    const asked = { QueueUrl, AttributeNames: ['QueueArn' as const] };
    const { Attributes } = await queues.send(new sdk.GetQueueAttributesCommand(asked));
    const Arn = Attributes?.QueueArn ?? '';
    const policy = { QueueUrl, Attributes: { Policy: policyOf(Arn) } };
    await queues.send(new sdk.SetQueueAttributesCommand(policy));
    const EventPattern = JSON.stringify({ source: ['holdfast'], detail: { name: [name] } });
    await events.send(new sdk.PutRuleCommand({ ...rule, EventPattern }));
    await events.send(new sdk.PutTargetsCommand({ ...targets, Targets: [{ Id: 'queue', Arn }] }));
  } catch (error) {
    await close();
    throw error;
  }
  return {
    close,
    async receives() {
      const wait = { QueueUrl, WaitTimeSeconds: 5 };
      const { Messages = [] } = await queues.send(new sdk.ReceiveMessageCommand(wait));
      return Messages.length > 0;
    },
  };
}

function policyOf(queueArn: string): string {
  const Principal = { Service: 'events.amazonaws.com' };
  const statement = { Effect: 'Allow', Principal, Action: 'sqs:SendMessage', Resource: queueArn };
  return JSON.stringify({ Version: '2012-10-17', Statement: [statement] });
}

/** Loads clients that the library does not depend on. Returns `undefined` if they are missing. */
async function loadSdk() {
  try {
    const events = await import('@aws-sdk/client-eventbridge');
    return { ...events, ...(await import('@aws-sdk/client-sqs')) };
  } catch {
    return undefined;
  }
}
