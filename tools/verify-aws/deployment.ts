import { setTimeout as delay } from 'node:timers/promises';
import { CloudWatch } from '@aws-sdk/client-cloudwatch';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { type InvokeCommandOutput, Lambda } from '@aws-sdk/client-lambda';
import type { DetailType } from '../../functions/events.ts';
import { Holdfast, type HoldfastOptions } from '../../lib/index.ts';
import { FIRST_EVENT_MS_MAX } from '../admin/verify/bus.ts';
import { NAMESPACE, type Outputs, receivedKey, WATCHED } from './app/names.ts';
import type { ClientConfig } from './temporary-stack.ts';

/** Longer than the timeout of any function of the stack. */
const INVOKE_MS_MAX = 150_000;

/** What the checks can do with the deployed stack. Waits and invocations end with `signal`. */
export class Deployment {
  readonly outputs: Outputs;
  readonly clientConfig: ClientConfig;
  readonly signal: AbortSignal;
  readonly #lambda: Lambda;
  readonly #dynamo: DynamoDB;

  constructor(outputs: Outputs, clientConfig: ClientConfig, signal: AbortSignal) {
    this.outputs = outputs;
    this.clientConfig = clientConfig;
    this.signal = signal;
    this.#lambda = new Lambda(clientConfig);
    this.#dynamo = new DynamoDB(clientConfig);
  }

  /** Creates an instance in this process, in the namespace of the stack's functions. */
  open(options: Pick<HoldfastOptions, 'clock'> = {}): Holdfast {
    const { outputs, clientConfig } = this;
    return new Holdfast({ table: outputs.Table, namespace: NAMESPACE, clientConfig, ...options });
  }

  /** @throws the function's error */
  async invoke<Result>(name: 'Probe' | 'Holder', event: object): Promise<Result> {
    const input = { FunctionName: this.outputs[name], Payload: JSON.stringify(event) };
    const options = { abortSignal: this.signal, requestTimeout: INVOKE_MS_MAX };
    let response: InvokeCommandOutput | undefined;
    const attempt = async () => {
      response = await this.#lambda.invoke(input, options).catch((error: Error) => {
        // All functions of a new account share 10 concurrent invocations.
        if (error.name === 'TooManyRequestsException') return undefined;
        throw error;
      });
      return response !== undefined;
    };
    await this.until('Lambda to have concurrency left', attempt, 2_000);
    const { Payload, FunctionError } = response ?? {};
    const result = JSON.parse(Payload?.transformToString() || 'null');
    if (FunctionError !== undefined) throw new Error(result?.errorMessage ?? FunctionError);
    return result;
  }

  async setOffAlarm(): Promise<void> {
    await new CloudWatch(this.clientConfig).setAlarmState({
      AlarmName: this.outputs.Alarm,
      StateValue: 'ALARM',
      StateReason: 'A check of Holdfast: this must abort a rollout',
    });
  }

  async hasReceived(type: DetailType, name: string): Promise<boolean> {
    const row = { TableName: this.outputs.Received, Key: receivedKey(type, name) };
    return (await this.#dynamo.getItem({ ...row, ConsistentRead: true })).Item !== undefined;
  }

  /** Waits until the subscriber has got an event, and returns the time that this took. */
  untilReceived(type: DetailType, name: string): Promise<number> {
    return this.until(`the event ${type}`, () => this.hasReceived(type, name));
  }

  /** Releases a lock until the subscriber hears of it: a new rule may miss the first events. */
  async untilEventsFlow(): Promise<void> {
    await using holdfast = this.open();
    const attempt = async () => {
      await holdfast.lock(WATCHED.first).using(async () => {});
      return this.hasReceived('lock.released', WATCHED.first);
    };
    await this.until('the first event', attempt, 2_000);
  }

  /** Polls, and returns the time that it took, in milliseconds. @throws if that is too long */
  async until(what: string, isThere: () => Promise<boolean>, pollMs = 250): Promise<number> {
    const beganMs = performance.now();
    while (!(await isThere())) {
      if (performance.now() - beganMs > FIRST_EVENT_MS_MAX) {
        throw new Error(`waited ${FIRST_EVENT_MS_MAX / 1_000} s in vain for ${what}`);
      }
      await delay(pollMs, undefined, { signal: this.signal });
    }
    return performance.now() - beganMs;
  }
}
