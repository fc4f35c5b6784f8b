import assert from 'node:assert/strict';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { EventBridge } from '@aws-sdk/client-eventbridge';
import { SQS } from '@aws-sdk/client-sqs';
import type { SQSBatchResponse } from 'aws-lambda';
import { isBatchResult } from '../../../lib/core/util/sqs.ts';
import { StreamBridge } from '../../../lib/local/stream-bridge/stream-bridge.ts';
import { openDynamoStream } from '../../support/tables/dynamo-stream.ts';
import { bridgeMappingOf, type StackResource } from '../synthesis/stack-runner.ts';
import { DeployedFunction } from './deployed-function.ts';
import type { Gateway } from './gateway.ts';
import { ACCOUNT, REGION } from './project.ts';

const WAIT_MS_MAX = 90_000;

/** A resource with all references resolved by moto. */
export interface Resource extends StackResource {
  readonly id: string;
  /** Physical id. */
  readonly name: string;
}

/** Lists the resources of a stack in moto, and unpacks its functions' code into `folder`. */
export async function describeStack(
  moto: string,
  name: string,
  folder: string,
): Promise<Resource[]> {
  const response = await fetch(`${moto}/check/stack?${new URLSearchParams({ name, folder })}`);
  assert(response.ok, `moto can't describe the stack ${name}`);
  const { Resources } = (await response.json()) as { Resources: Record<string, Resource> };
  return Object.entries(Resources).map(([id, resource]) => ({ ...resource, id }));
}

/** Does Lambda's part for stacks in moto: follows their mappings and rules to their functions. */
export class DeployedStack implements AsyncDisposable {
  readonly gateway: Gateway;
  readonly #resources: readonly Resource[];
  /** By physical name. */
  readonly #functions = new Map<string, DeployedFunction>();
  readonly #pollers = [() => this.#deliverEvents()];
  readonly #bridges: StreamBridge[] = [];

  /** @param project has the AWS SDK, which bundles expect from Lambda's runtime */
  static async open(
    names: readonly string[],
    gateway: Gateway,
    project: string,
  ): Promise<DeployedStack> {
    const folder = mkdtempSync(join(project, 'code-'));
    writeFileSync(join(folder, 'package.json'), '{ "type": "commonjs" }');
    const resources: Resource[] = [];
    for (const name of names) resources.push(...(await describeStack(gateway.moto, name, folder)));
    // If a later mapping fails, as when the stack is being deleted, the earlier ones must stop polling.
    await using cleanup = new AsyncDisposableStack();
    const stack = cleanup.use(new DeployedStack(resources, gateway, folder));
    for (const mapping of stack.all('Lambda::EventSourceMapping')) {
      if (mapping.Properties.EventSourceArn.includes(':sqs:')) stack.#mapQueue(mapping);
      else await stack.#mapStream(mapping);
    }
    cleanup.move();
    return stack;
  }

  private constructor(resources: readonly Resource[], gateway: Gateway, folder: string) {
    this.#resources = resources;
    this.gateway = gateway;
    const policies = this.all('IAM::Policy').map(({ Properties }) => Properties);
    for (const resource of this.all('Lambda::Function')) {
      const fn = new DeployedFunction(resource.name, resource, join(folder, resource.id), gateway);
      this.#functions.set(resource.name, fn);
      const attached = policies.filter(({ Roles }) => Roles.includes(fn.role));
      gateway.policies.set(
        fn.role,
        attached.map(({ PolicyDocument }) => PolicyDocument),
      );
    }
    for (const { Properties } of this.all('SQS::QueuePolicy')) {
      const arn = `arn:aws:sqs:${REGION}:${ACCOUNT}:${Properties.Queues[0].split('/').at(-1)}`;
      gateway.queuePolicies.set(arn, Properties.PolicyDocument);
    }
  }

  /** Returns the physical id of the resource whose logical id starts with `prefix`. */
  nameOf(type: string, prefix: string): string {
    const found = this.all(type).find(({ id }) => id.startsWith(prefix));
    return found?.name ?? assert.fail(`the stack has no ${type} ${prefix}`);
  }

  function(prefix: string): DeployedFunction {
    return this.functionAt(this.nameOf('Lambda::Function', prefix));
  }

  functionAt(nameOrArn: string): DeployedFunction {
    const name = nameOrArn.split(':').at(-1) ?? '';
    return this.#functions.get(name) ?? assert.fail(`the stack has no function ${name}`);
  }

  /** Sends the event that CloudWatch sends when an alarm changes its state. */
  async announceAlarm(alarmName: string, value = 'ALARM'): Promise<void> {
    const Detail = JSON.stringify({ alarmName, state: { value } });
    await new EventBridge(this.gateway.clientConfig()).putEvents({
      Entries: [{ Source: 'aws.cloudwatch', DetailType: 'CloudWatch Alarm State Change', Detail }],
    });
  }

  /** Delivers the messages and events that are waiting. */
  async deliver(): Promise<void> {
    for (const poll of this.#pollers) await poll();
  }

  /** Invokes the targets of all scheduled rules, or of those with one schedule. */
  async fireSchedules(schedule?: string): Promise<void> {
    const event = { source: 'aws.events', 'detail-type': 'Scheduled Event', detail: {} };
    for (const { Properties } of this.all('Events::Rule')) {
      const { ScheduleExpression: own, Targets } = Properties;
      if (!own || own !== (schedule ?? own)) continue;
      const [{ Arn, Input }] = Targets;
      // Clients go to the host in a queue's URL, which must not bypass the gateway.
      const input = Input?.replaceAll(this.gateway.moto, this.gateway.endpoint);
      await this.#invokeTarget(Arn, input === undefined ? event : JSON.parse(input));
    }
  }

  /** Delivers messages and events until `check` stops throwing. A denied request fails at once. */
  async until(check: () => unknown): Promise<void> {
    const endMs = performance.now() + WAIT_MS_MAX;
    while (true) {
      await this.deliver();
      assert.deepEqual(this.gateway.denied, []);
      try {
        await check();
        return;
      } catch (cause) {
        const logs = [...this.#functions].map(([name, { log }]) => `${name}: ${log.slice(-1_500)}`);
        if (performance.now() > endMs) throw new Error(logs.join('\n'), { cause });
      }
      await delay(250);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const bridge of this.#bridges) await bridge[Symbol.asyncDispose]();
    for (const fn of this.#functions.values()) fn.stop();
  }

  /** Lists the resources of a type, such as `SQS::Queue`. */
  all(type: string): Resource[] {
    return this.#resources.filter(({ Type }) => Type === `AWS::${type}`);
  }

  async #mapStream({ Properties }: Resource): Promise<void> {
    const fn = this.functionAt(Properties.FunctionName);
    const resource: string = Properties.EventSourceArn;
    for (const action of ['DescribeStream', 'GetShardIterator', 'GetRecords']) {
      await this.gateway.authorize(fn.role, { action: `dynamodb:${action}`, resource });
    }
    const source = await openDynamoStream(
      this.gateway.clientConfig(),
      resource.split('/')[1] ?? '',
    );
    const mapping = bridgeMappingOf(Properties);
    this.#bridges.push(new StreamBridge({ source, mapping, invoke: (event) => fn.invoke(event) }));
  }

  #mapQueue({ Properties }: Resource): void {
    const { FunctionName, EventSourceArn, BatchSize = 10, FunctionResponseTypes } = Properties;
    const fn = this.functionAt(FunctionName);
    const sqs = new SQS(this.gateway.clientConfig(fn.role));
    const QueueUrl = `${this.gateway.endpoint}/${ACCOUNT}/${EventSourceArn.split(':').at(-1)}`;
    this.#pollers.push(async () => {
      const { Messages = [] } = await sqs.receiveMessage({
        QueueUrl,
        MaxNumberOfMessages: Math.min(BatchSize, 10),
        MessageSystemAttributeNames: ['All'],
        MessageAttributeNames: ['All'],
      });
      if (Messages.length === 0) return;
      const Records = Messages.map(({ MessageAttributes = {}, ...message }) => ({
        messageId: message.MessageId,
        body: message.Body,
        md5OfBody: message.MD5OfBody,
        attributes: message.Attributes,
        messageAttributes: Object.fromEntries(
          Object.entries(MessageAttributes).map(([name, { StringValue, DataType }]) => [
            name,
            { stringValue: StringValue, dataType: DataType },
          ]),
        ),
        eventSourceARN: EventSourceArn,
      }));
      const response = await fn.invoke<Partial<SQSBatchResponse> | undefined>({ Records });
      const isPartial = FunctionResponseTypes?.includes('ReportBatchItemFailures');
      // Lambda fails the whole batch for a string or a list.
      if (isPartial && !isBatchResult(response)) return;
      const listed = isPartial ? (response?.batchItemFailures ?? []) : [];
      const failed = listed.map((item) => item.itemIdentifier);
      for (const { MessageId = '', ReceiptHandle } of Messages) {
        if (!failed.includes(MessageId)) await sqs.deleteMessage({ QueueUrl, ReceiptHandle });
      }
    });
  }

  async #deliverEvents(): Promise<void> {
    const response = await fetch(`${this.gateway.moto}/check/events`);
    const matched = (await response.json()) as { target: string; event: object }[];
    for (const { target, event } of matched) await this.#invokeTarget(target, event);
  }

  async #invokeTarget(arn: string, event: object): Promise<void> {
    const isPermitted = this.all('Lambda::Permission').some(
      ({ Properties }) =>
        Properties.FunctionName === arn && Properties.Principal === 'events.amazonaws.com',
    );
    assert(isPermitted, `EventBridge may not invoke ${arn}`);
    // Lambda makes three attempts at an asynchronous event.
    const attempt = () => this.functionAt(arn).invoke(event);
    await attempt().catch(attempt).catch(attempt);
  }
}
