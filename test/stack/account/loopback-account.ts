import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { CloudFormation } from '@aws-sdk/client-cloudformation';
import { CloudWatchLogs } from '@aws-sdk/client-cloudwatch-logs';
import { DeployedStack } from '../deploy/deployed-stack.ts';
import { ADMINISTRATOR, type Gateway } from '../deploy/gateway.ts';
import { loopbackEnvironment } from '../deploy/project.ts';
import { describeAlarms, getMetricStatistics } from './cloudwatch.ts';
import { serveFunctionUrl, type UrlResult } from './function-url.ts';

/** More than the SDK's attempts at one request. */
const THROTTLED_INVOCATIONS = 4;
/** A minute of the schedules passes sooner here. */
const ROUNDS_PER_MINUTE = 40;
/** The largest function that some new accounts allow. */
const MEMORY_MB_MAX = 512;

interface Reply {
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body: unknown;
}

/**
 * An AWS account for one run of the program: moto, with the deployment check's runner behind
 * Lambda's `Invoke` and CloudWatch. Like a busy new account, it throttles the first invocations.
 */
export class LoopbackAccount implements AsyncDisposable {
  /** The state of all alarms. */
  alarmState = 'OK';
  /** Parts of events. The first invocation with each runs, and then gets a 500. */
  failsAfter = new Set<string>();
  readonly #gateway: Gateway;
  readonly #folder: string;
  readonly #onOpen: (stack: DeployedStack) => void;
  readonly #server = createServer((request, response) => {
    const invoke = async (name: string, event: object) => {
      this.#stack ??= this.#open();
      return (await this.#stack).functionAt(name).invoke<UrlResult>(event);
    };
    if (serveFunctionUrl(request, response, invoke)) return;
    // A fault of the runner ends the check at once. The program would wait for minutes.
    void this.#serve(request).then(
      ({ status = 200, headers, body }) =>
        response.writeHead(status, headers).end(JSON.stringify(body)),
      (error) => {
        // After Ctrl+C, the program can delete the stack while its first invocation still opens it.
        if (!this.#isClosed) throw error;
        response.destroy();
      },
    );
  });
  #stack: Promise<DeployedStack> | undefined;
  #delivering: Promise<unknown> | undefined;
  #invocations = 0;
  #isClosed = false;

  /**
   * @param folder for the code of the functions, which must find the AWS SDK from there
   * @param onOpen called before the first function runs
   */
  static async start(
    gateway: Gateway,
    folder: string,
    onOpen: (stack: DeployedStack) => void = () => {},
  ) {
    const account = new LoopbackAccount(gateway, folder, onOpen);
    await once(account.#server.listen(0, '127.0.0.1'), 'listening');
    return account;
  }

  private constructor(gateway: Gateway, folder: string, onOpen: (stack: DeployedStack) => void) {
    this.#gateway = gateway;
    this.#folder = folder;
    this.#onOpen = onOpen;
  }

  /** Sends every client of the program, and of the CDK, to loopback. */
  get environment(): NodeJS.ProcessEnv {
    const own = `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
    return {
      ...loopbackEnvironment(this.#gateway.moto, ADMINISTRATOR),
      AWS_ENDPOINT_URL_DYNAMODB: this.#gateway.endpoint,
      AWS_ENDPOINT_URL_LAMBDA: own,
      AWS_ENDPOINT_URL_CLOUDWATCH: own,
    };
  }

  /** Stops the functions, which must end before their queues and tables are deleted. */
  async stopFunctions(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    // The request that opens the stack reports a failure to do so.
    const stack = await this.#stack?.catch(() => undefined);
    await this.#delivering;
    await stack?.[Symbol.asyncDispose]();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stopFunctions();
    this.#server.close().closeAllConnections();
  }

  async #serve(request: IncomingMessage): Promise<Reply> {
    const input = (await json(request)) as Record<string, string>;
    this.#stack ??= this.#open();
    const stack = await this.#stack;
    const [, operation] = `${request.headers['x-amz-target']}`.split('.');
    if (input.AlarmTypes !== undefined) return { body: this.#gateway.describeAlarms(input) };
    if (operation === 'DescribeAlarms') return { body: describeAlarms(stack, this.alarmState) };
    if (operation === 'GetMetricStatistics') return { body: getMetricStatistics(stack, input) };
    if (operation === 'SetAlarmState') {
      await stack.announceAlarm(`${input.AlarmName}`, input.StateValue);
      return { body: {} };
    }
    const [, name] = /functions\/([^/]+)\/invocations/.exec(`${request.url}`) ?? [];
    assert(name, `this account has no ${request.url}`);
    this.#invocations += 1;
    if (this.#invocations <= THROTTLED_INVOCATIONS) {
      return { status: 429, headers: { 'x-amzn-errortype': 'TooManyRequestsException' }, body: {} };
    }
    try {
      const body = await stack.functionAt(name).invoke(input);
      const fault = [...this.failsAfter].find((part) => JSON.stringify(input).includes(part));
      if (fault === undefined) return { body };
      this.failsAfter.delete(fault);
      return { status: 500, headers: { 'x-amzn-errortype': 'ServiceException' }, body: {} };
    } catch (error) {
      const { message } = error as Error;
      await this.#log(stack, name, message);
      const body = { errorMessage: message.split('\n    at ')[0] };
      return { headers: { 'x-amz-function-error': 'Unhandled' }, body };
    }
  }

  /** Writes an error to the log group of its function, as Lambda does. */
  async #log(stack: DeployedStack, functionName: string, message: string): Promise<void> {
    const resource = stack.all('Lambda::Function').find(({ name }) => name === functionName);
    const logGroupName: string = resource?.Properties.LoggingConfig.LogGroup;
    const stream = { logGroupName, logStreamName: crypto.randomUUID() };
    const logs = new CloudWatchLogs({
      ...this.#gateway.clientConfig(),
      endpoint: this.#gateway.moto,
    });
    await logs.createLogStream(stream);
    await logs.putLogEvents({ ...stream, logEvents: [{ timestamp: Date.now(), message }] });
  }

  async #open(): Promise<DeployedStack> {
    const gateway = this.#gateway;
    const cloudFormation = new CloudFormation({
      ...gateway.clientConfig(),
      endpoint: gateway.moto,
    });
    const { Stacks = [] } = await cloudFormation.describeStacks({});
    const names = Stacks.map(({ StackName = '' }) => StackName);
    const own = names.filter((name) => name.startsWith('holdfast-verify-'));
    const stack = await DeployedStack.open(own, gateway, this.#folder);
    for (const { name, Properties } of stack.all('Lambda::Function')) {
      assert((Properties.MemorySize ?? 128) <= MEMORY_MB_MAX, `a new account refuses ${name}`);
    }
    for (const { id, Properties } of stack.all('CloudWatch::Alarm')) {
      if (id.startsWith('Standing')) gateway.raisedAlarms.set(Properties.AlarmName, 'MetricAlarm');
    }
    for (const { Properties } of stack.all('CloudWatch::CompositeAlarm')) {
      gateway.raisedAlarms.set(Properties.AlarmName, 'CompositeAlarm');
    }
    this.#onOpen(stack);
    this.#delivering = this.#deliver(stack).catch((error: unknown) => {
      // The program doesn't wait for `stopFunctions`, so it can delete a queue during the last round.
      if (!this.#isClosed) throw error;
    });
    return stack;
  }

  async #deliver(stack: DeployedStack): Promise<void> {
    for (let round = 1; !this.#isClosed; round += 1) {
      await stack.deliver();
      if (round % ROUNDS_PER_MINUTE === 0) await stack.fireSchedules('rate(1 minute)');
      if (round % (5 * ROUNDS_PER_MINUTE) === 1) await stack.fireSchedules('rate(5 minutes)');
      await delay(250);
    }
  }
}
