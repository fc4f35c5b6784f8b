import { Annotations, Aspects, Stack } from 'aws-cdk-lib';
import { Alarm, CfnAlarm } from 'aws-cdk-lib/aws-cloudwatch';
import { SnsAction } from 'aws-cdk-lib/aws-cloudwatch-actions';
import { type IFunction, Function as LambdaFunction } from 'aws-cdk-lib/aws-lambda';
import { Topic } from 'aws-cdk-lib/aws-sns';
import { describe, expect, test } from 'vitest';
import type { PatternOptions } from '../../../functions/index.ts';
import { Holdfast } from '../../../infra/index.ts';
import { functionIn } from './connection-cases.ts';
import { infosIn, resourcesIn, useApps, warningsIn } from './lifecycle-cases.ts';

type Arrange = (holdfast: Holdfast, fn: LambdaFunction, stack: Stack) => unknown;

const DOCUMENTS: PatternOptions = { types: ['config.changed'] };

/** The CDK's own types need the cast under `exactOptionalPropertyTypes`. */
const aliasOf = (fn: LambdaFunction) => fn.addAlias('live') as IFunction;

const UNCONNECTED: Readonly<Record<string, Arrange>> = {
  'all events': (holdfast, fn) => holdfast.subscribe(fn),
  'two subscriptions': (holdfast, fn) => [DOCUMENTS, {}].map((it) => holdfast.subscribe(fn, it)),
  'an alias': (holdfast, fn) => holdfast.subscribe(aliasOf(fn), DOCUMENTS),
  'the role of a connected function': (holdfast, fn, stack) => {
    holdfast.connect(functionIn(stack, 'Other', fn.role && { role: fn.role }));
    holdfast.subscribe(fn, DOCUMENTS);
  },
};

/** What an app does after `subscribe(fn)`. */
const CONNECTED: Readonly<Record<string, Arrange>> = {
  connect: (holdfast, fn) => holdfast.connect(fn, { readOnly: true }),
  'connect of another construct': ({ table }, fn, stack) =>
    Holdfast.fromTable(stack, 'Other', table).connect(fn),
  'a grant to its role': (holdfast, fn) => fn.role && holdfast.grantReader(fn.role),
  'a variable that the app sets': ({ table }, fn) =>
    fn.addEnvironment('HOLDFAST_TABLE', table.tableName),
  acknowledgeInfo: (_, fn) => Annotations.of(fn).acknowledgeInfo('holdfast:unconnectedSubscriber'),
};

/** Returns a function that synthesizes a stack, and returns its info messages. */
function useInfos(): (build: (stack: Stack) => unknown) => string[] {
  const createApp = useApps();
  return (build) => {
    const app = createApp();
    const stack = new Stack(app, 'Shop');
    build(stack);
    app.synth();
    // A warning would fail `cdk synth --strict`.
    expect(warningsIn(stack)).toEqual([]);
    return infosIn(stack);
  };
}

/** Checks the message about a subscriber that can't read documents. */
export function describeSubscribers(): void {
  describe('a subscriber to documents', { timeout: 120_000 }, () => {
    const createApp = useApps();
    const infosOf = useInfos();
    const infosFor = (arrange: Arrange) =>
      infosOf((stack) => {
        const holdfast = new Holdfast(stack, 'Holdfast', { fanOut: true });
        arrange(holdfast, functionIn(stack, 'Function'), stack);
      });

    test.each(Object.entries(UNCONNECTED))('is told once to connect, with %s', (_, arrange) => {
      expect(infosFor(arrange)).toEqual([expect.stringContaining('Pass the function to connect')]);
    });

    test.each(Object.entries(CONNECTED))('is told nothing after %s', (_, arrange) => {
      const infos = infosFor((holdfast, fn, stack) => {
        holdfast.subscribe(fn, { namespaces: ['default'] });
        arrange(holdfast, fn, stack);
      });
      expect(infos).toEqual([]);
    });

    test('is told nothing if it is the alias of a connected function', () => {
      const infos = infosFor((holdfast, fn) => {
        holdfast.subscribe(aliasOf(fn), { namespaces: ['default'] });
        holdfast.connect(fn);
      });
      expect(infos).toEqual([]);
    });

    test('is not mistaken for one to groups, or for a function of another app', () => {
      const infos = infosFor((holdfast, fn, stack) => {
        holdfast.subscribe(fn, { types: ['group.member-left'] });
        const attributes = { functionArn: fn.functionArn, sameEnvironment: true };
        const role = fn.role && { role: fn.role };
        holdfast.subscribe(
          LambdaFunction.fromFunctionAttributes(stack, 'Imported', { ...attributes, ...role }),
        );
      });
      expect(infos).toEqual([]);
    });

    test('is told only of the missing variable after a grant of the table', () => {
      const infos = infosFor((holdfast, fn) => {
        holdfast.table.grantReadWriteData(fn);
        holdfast.subscribe(fn);
      });
      expect(infos).toEqual([expect.stringContaining('has no HOLDFAST_TABLE')]);
      expect(infos[0]).not.toMatch(/access|throws/);
    });

    // SQS takes at most 20 statements in a queue's policy.
    test("fills its queue's policy with 19 subscriptions, as the manual says", () => {
      const stack = new Stack(createApp(), 'Shop');
      const holdfast = new Holdfast(stack, 'Holdfast', { fanOut: true });
      const fn = functionIn(stack, 'Function');
      for (let n = 0; n < 19; n += 1) holdfast.subscribe(fn, { names: [`document-${n}`] });
      const policies = resourcesIn(stack, 'SQS::QueuePolicy');
      const sizes = policies.map(({ Properties }) => Properties.PolicyDocument.Statement.length);
      expect(Math.max(...sizes)).toBe(20);
    });
  });
}

/** Checks the message about alarms that tell nobody. */
export function describeAlarmActions(): void {
  describe('alarms', { timeout: 120_000 }, () => {
    const infosOf = useInfos();
    const withAspect = (change: (node: unknown, topic: Topic) => unknown) => (stack: Stack) => {
      const topic = new Topic(stack, 'OnCall');
      new Holdfast(stack, 'Holdfast', { alarms: true });
      Aspects.of(stack).add({ visit: (node) => void change(node, topic) });
    };

    test('without an action get one info message', () => {
      expect(infosOf((stack) => new Holdfast(stack, 'Holdfast', { alarms: true }))).toEqual([
        expect.stringContaining('alarms: { topic }'),
      ]);
    });

    test.each(
      Object.entries({
        'a topic': (stack: Stack) =>
          new Holdfast(stack, 'Holdfast', { alarms: { topic: new Topic(stack, 'OnCall') } }),
        'an action that an aspect adds': withAspect(
          (node, topic) => node instanceof Alarm && node.addAlarmAction(new SnsAction(topic)),
        ),
        'an action that an aspect overrides': withAspect(
          (node, { topicArn }) =>
            node instanceof CfnAlarm && node.addPropertyOverride('AlarmActions', [topicArn]),
        ),
      }),
    )('get no message with %s', (_, build) => {
      expect(infosOf(build)).toEqual([]);
    });
  });
}
