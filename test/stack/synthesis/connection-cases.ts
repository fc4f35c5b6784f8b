import { Duration, Stack } from 'aws-cdk-lib';
import { EventBus } from 'aws-cdk-lib/aws-events';
import {
  Code,
  type FunctionOptions,
  Function as LambdaFunction,
  Runtime,
  WebFunction,
  WebFunctionAuthType,
  WebFunctionCode,
  WebFunctionRuntime,
} from 'aws-cdk-lib/aws-lambda';
import { SqsDestination } from 'aws-cdk-lib/aws-lambda-destinations';
import { Bucket } from 'aws-cdk-lib/aws-s3';
import { Queue } from 'aws-cdk-lib/aws-sqs';
import { beforeAll, describe, expect, test } from 'vitest';
import { Holdfast } from '../../../infra/index.ts';
import { resourcesIn, useApps } from './lifecycle-cases.ts';
import { isAllowed, statementsOf, textOf } from './policy.ts';
import { only, type StackTemplate } from './stack-runner.ts';
import { synthesize } from './synthesize.ts';

export function functionIn(
  stack: Stack,
  id: string,
  options: FunctionOptions = {},
): LambdaFunction {
  const code = Code.fromInline('exports.handler = () => {};');
  return new LambdaFunction(stack, id, {
    code,
    handler: 'index.handler',
    runtime: Runtime.NODEJS_26_X,
    memorySize: 256,
    timeout: Duration.seconds(5),
    ...options,
  });
}

function addFunctions(holdfast: Holdfast, stack: Stack): void {
  const plain = functionIn(stack, 'Plain');
  holdfast.connect(plain);
  const all = { namespaces: 'all' } as const;
  holdfast.subscribe(plain, { ...all, types: ['config.changed'], names: ['limits'] });
  holdfast.subscribe(plain, { ...all, types: ['lock.released'] });
  holdfast.connect(functionIn(stack, 'Reader'), { namespace: 'photos', readOnly: true });
  holdfast.grantClient(functionIn(stack, 'Granted'));
  holdfast.subscribe(functionIn(stack, 'NoRetries', { retryAttempts: 0 }), all);
  const onFailure = new SqsDestination(new Queue(stack, 'Failures'));
  holdfast.subscribe(functionIn(stack, 'Own', { onFailure }), all);
  // Synthesis throws if the two stacks refer to each other.
  const elsewhere = functionIn(new Stack(stack.node.scope, 'Other'), 'Elsewhere');
  holdfast.connect(elsewhere);
  holdfast.subscribe(elsewhere, all);
}

const MISTAKES: Record<string, (holdfast: Holdfast, handler: LambdaFunction) => unknown> = {
  "already connected to namespace 'a'": (holdfast, handler) =>
    ['a', 'b'].map((namespace) => holdfast.connect(handler, { namespace })),
  'use grantClient': (holdfast, handler) => holdfast.connect(handler.role as never),
  "got 'namespace'": (holdfast, handler) =>
    holdfast.grantClient(handler, { namespace: 'a' } as never),
  'got config.change': (holdfast, handler) =>
    holdfast.subscribe(handler, { types: ['config.change' as never] }),
  'names: give a list': (holdfast, handler) => holdfast.subscribe(handler, { names: [] }),
};

/** Checks `connect` and `subscribe`. */
export function describeConnections(): void {
  describeFunctions();
  describeOtherPlaces();
}

function describeOtherPlaces(): void {
  describe('a program in another place', { timeout: 120_000 }, () => {
    const createApp = useApps();

    test('is connected as a web function, and keeps its own variables', () => {
      const app = createApp();
      const [data, site] = [new Stack(app, 'Data'), new Stack(app, 'Site')];
      const server = new WebFunction(site, 'Server', {
        runtime: WebFunctionRuntime.NODEJS_26_X,
        code: WebFunctionCode.fromBucket(Bucket.fromBucketName(site, 'Code', 'code'), 'server.zip'),
        defaultEndpointAuth: WebFunctionAuthType.IAM_AUTH,
        environment: { OWN: 'kept' },
      });
      new Holdfast(data, 'Holdfast').connect(server, { namespace: 'photos' });
      const [revision] = resourcesIn(site, 'Lambda::WebFunctionRevision');
      expect(revision?.Properties.ServiceConfig.EnvironmentVariables).toEqual({
        OWN: 'kept',
        HOLDFAST_TABLE: { 'Fn::ImportValue': expect.stringMatching(/^Data:.*RefHoldfastTable/) },
        HOLDFAST_NAMESPACE: 'photos',
      });
      expect(JSON.stringify(resourcesIn(site, 'IAM::Policy'))).toContain('"photos#*"');
    });

    const own = { account: '111111111111', region: 'eu-west-1' };
    test.each([
      ['eu-west-1:111111111111', own, []],
      ['eu-west-1:222222222222', own, ['is in account 222222222222, but']],
      ['eu-west-1:222222222222', {}, ['say so in its env']],
    ])('that subscribes to a bus in %s from %j is refused: %j', (place, env, errors) => {
      const stack = new Stack(createApp(), 'Shop', { env });
      const arn = `arn:aws:events:${place}:event-bus/default`;
      const fanOut = { eventBus: EventBus.fromEventBusArn(stack, 'Central', arn) };
      new Holdfast(stack, 'Holdfast', { fanOut }).subscribe(functionIn(stack, 'Subscriber'));
      const found = stack.node.findAll().flatMap(({ node }) => node.validate());
      expect(found).toEqual(errors.map((text) => expect.stringContaining(text)));
    });

    test('that subscribes from another Region than that of the bus is refused', () => {
      const app = createApp();
      const data = new Stack(app, 'Data', { env: { ...own, region: 'eu-west-2' } });
      const stack = new Stack(app, 'Shop', { env: own });
      new Holdfast(data, 'Holdfast', { fanOut: true }).subscribe(functionIn(stack, 'Subscriber'));
      const found = stack.node.findAll().flatMap(({ node }) => node.validate());
      expect(found).toEqual([expect.stringContaining('is in region eu-west-2, but')]);
    });
  });
}

function describeFunctions(): void {
  describe('a function of the user', { timeout: 120_000 }, () => {
    let template: StackTemplate;
    beforeAll(async () => {
      const props = { fanOut: true, alarms: true };
      ({ template } = await synthesize({ props, extend: addFunctions }));
    });
    const partsOf = (name: string, type: string) =>
      Object.entries(template.Resources)
        .filter(([id, { Type }]) => id.startsWith(name) && Type === `AWS::${type}`)
        .map(([, { Properties }]) => Properties);

    test('gets the table, its namespace, and access to no other', () => {
      const { id } = only(template, 'AWS::DynamoDB::GlobalTable');
      const may = (role: string, action: string) =>
        ['default', 'photos'].filter((namespace) => {
          const context = { 'dynamodb:LeadingKeys': [`${namespace}#lock#a`] };
          const request = { action: `dynamodb:${action}`, resource: `<${id}.Arn>`, context };
          return isAllowed(statementsOf(template, role), request);
        });
      expect(partsOf('Reader', 'Lambda::Function')[0].Environment.Variables).toEqual({
        HOLDFAST_TABLE: { Ref: id },
        HOLDFAST_NAMESPACE: 'photos',
      });
      expect(may('Plain', 'UpdateItem')).toEqual(['default']);
      expect(may('Granted', 'UpdateItem')).toEqual(['default']);
      expect(may('Reader', 'GetItem')).toEqual(['photos']);
      expect(may('Reader', 'UpdateItem')).toEqual([]);
    });

    test('gets a rule for each subscription, and one dead-letter queue with an alarm', () => {
      const rules = partsOf('Plain', 'Events::Rule');
      const types = rules.flatMap(({ EventPattern }) => EventPattern['detail-type']);
      expect(types).toEqual(['config.changed', 'lock.released']);
      expect(textOf(rules[1].Targets[0].DeadLetterConfig.Arn)).toContain('PlainHoldfastDead');
      expect(partsOf('Plain', 'SQS::Queue')).toHaveLength(1);
      expect(partsOf('Plain', 'CloudWatch::Alarm')).toHaveLength(1);
    });

    test.each([
      ['Plain', '<PlainHoldfastDeadLetters'],
      ['NoRetries', '<NoRetriesHoldfastDeadLetters'],
      ['Own', '<Failures'],
    ])('keeps the events on which it fails: %s', (name, queue) => {
      const [{ DestinationConfig }] = partsOf(name, 'Lambda::EventInvokeConfig');
      const resource = textOf(DestinationConfig.OnFailure.Destination);
      expect(resource).toContain(queue);
      const request = { action: 'sqs:SendMessage', resource };
      expect(isAllowed(statementsOf(template, name), request)).toBe(true);
    });

    test.each(Object.entries(MISTAKES))('is refused with "%s"', async (message, call) => {
      const extend = (holdfast: Holdfast, stack: Stack) => call(holdfast, functionIn(stack, 'F'));
      await expect(synthesize({ props: { fanOut: true }, extend })).rejects.toThrow(message);
    });
  });
}
