/** Which events a subscriber gets: of which namespaces, and of which tables. */
import { NestedStack, Stack, Stage } from 'aws-cdk-lib';
import { EventBus } from 'aws-cdk-lib/aws-events';
import { Construct } from 'constructs';
import { describe, expect, test, vi } from 'vitest';
import type { PatternOptions } from '../../../functions/index.ts';
import { fanOutSettings } from '../../../functions/settings.ts';
import { Holdfast } from '../../../infra/index.ts';
import { matchesRule } from '../../integration/functions/rule-matcher.ts';
import { functionIn } from './connection-cases.ts';
import { infosIn, resourcesIn, useApps } from './lifecycle-cases.ts';

vi.setConfig({ testTimeout: 120_000 });
const createApp = useApps();
const env = { account: '123456789012', region: 'eu-west-1' };

/** Returns those of the details that the stack's first subscription lets through. */
function heardIn(stack: Stack, ...details: readonly object[]): object[] {
  const patterns = resourcesIn(stack, 'Events::Rule').map((rule) => rule.Properties.EventPattern);
  const pattern = patterns.find((each) => each?.source.includes('holdfast'));
  return details.filter((detail) => matchesRule(pattern, { source: 'holdfast', detail }));
}

/** Returns the origin that the stack's fan-out puts into its events. */
function sentBy(stack: Stack): string | undefined {
  const variables = resourcesIn(stack, 'Lambda::Function')
    .map(({ Properties }) => Properties.Environment?.Variables)
    .find((each) => each?.HOLDFAST_EVENT_BUS);
  return fanOutSettings(variables).origin;
}

describe('a subscription without namespaces', () => {
  type Grant = (holdfast: Holdfast, other: Stack) => unknown;
  const [photos, videos] = [{ namespace: 'photos' }, { namespace: 'videos' }];
  const connect = (holdfast: Holdfast, other: Stack) =>
    holdfast.connect(functionIn(other, 'B'), videos);

  function hear(grant: Grant, options?: PatternOptions) {
    const app = createApp();
    const stack = new Stack(app, 'Shop', { env });
    const holdfast = new Holdfast(stack, 'Holdfast', { fanOut: true, tableName: 'shared' });
    const fn = functionIn(stack, 'A');
    holdfast.subscribe(fn, options);
    holdfast.connect(fn, photos);
    grant(holdfast, new Stack(app, 'Other', { env }));
    return heardIn(stack, photos, videos);
  }

  test.each<[string, Grant]>([
    ['connect', connect],
    ['grantReader', (holdfast, other) => holdfast.grantReader(functionIn(other, 'B'))],
    [
      'a construct for its table',
      ({ table }, other) => connect(Holdfast.fromTable(other, 'H', table), other),
    ],
    [
      'an import by name',
      (_, other) => connect(Holdfast.fromTable(other, 'H', { tableName: 'shared' }), other),
    ],
  ])('is refused after a grant of another one by %s, and both answers work', (_, grant) => {
    expect(() => hear(grant)).toThrow(/several namespaces \('photos', '\w+'\).*namespaces: 'all'/);
    expect(hear(grant, { namespaces: ['photos'] })).toEqual([photos]);
    expect(hear(grant, { namespaces: 'all' })).toEqual([photos, videos]);
  });

  test.each<[string, Grant]>([
    ['an operator', (holdfast, other) => holdfast.grantOperator(functionIn(other, 'B'))],
    ['the same namespace', (holdfast, other) => holdfast.connect(functionIn(other, 'B'), photos)],
    ['another table', (_, other) => connect(new Holdfast(other, 'H'), other)],
  ])('is accepted beside a grant for %s', (_, grant) => {
    expect(hear(grant)).toEqual([photos, videos]);
  });
});

test("a subscriber to another app's table is told to filter, because that app's grants are unknown", () => {
  const app = createApp();
  const stack = new Stack(app, 'Shop');
  const tableStreamArn = 'arn:aws:dynamodb:eu-west-1:123456789012:table/shared/stream/1';
  const table = { tableName: 'shared', tableStreamArn };
  const holdfast = Holdfast.fromTable(stack, 'Holdfast', table, { fanOut: true });
  const fn = functionIn(stack, 'Function');
  holdfast.connect(fn);
  holdfast.subscribe(fn);
  app.synth();
  expect(infosIn(stack)).toEqual([expect.stringContaining("namespaces: ['default']")]);
});

describe('tables on one bus', () => {
  const [ofShop, ofBilling] = [{ origin: 'Shop/Holdfast' }, { origin: 'Billing/Holdfast' }];

  function hear(options: PatternOptions, bus: 'supplied' | 'created' = 'supplied') {
    const app = createApp();
    const [stack, other] = [new Stack(app, 'Shop', { env }), new Stack(app, 'Billing', { env })];
    const supplied = { eventBus: EventBus.fromEventBusName(stack, 'Bus', 'default') };
    const shop = new Holdfast(stack, 'Holdfast', { fanOut: bus === 'supplied' ? supplied : true });
    shop.subscribe(functionIn(stack, 'Audit'), options);
    const { eventBus = supplied.eventBus } = shop;
    const billing = new Holdfast(other, 'Holdfast', { fanOut: { eventBus } });
    shop.connect(functionIn(stack, 'Api'), { namespace: 'shop' });
    billing.connect(functionIn(other, 'Api'), { namespace: 'billing' });
    expect([sentBy(stack), sentBy(other)]).toEqual([ofShop.origin, ofBilling.origin]);
    const details = [ofShop, ofBilling, {}].map((each) => ({ ...each, namespace: 'shop' }));
    return heardIn(stack, ...details).map((detail) => Reflect.get(detail, 'origin'));
  }

  test.each(['supplied', 'created'] as const)("that is %s don't get each other's events", (bus) => {
    expect(hear({}, bus)).toEqual([ofShop.origin]);
    expect(hear({ namespaces: ['shop'] }, bus)).toEqual([ofShop.origin]);
  });

  test.each<[PatternOptions['namespaces']]>([[['shop', 'billing']], ['all'], [['billing']]])(
    'must be named by a subscription to the namespaces %j',
    (namespaces) => {
      expect(() => hear({ namespaces })).toThrow("origins: ['Shop/Holdfast'], or origins: 'all'");
    },
  );

  test('are heard as origins says', () => {
    const namespaces = ['shop', 'billing'];
    expect(hear({ namespaces, origins: 'all' })).toHaveLength(3);
    expect(hear({ namespaces, origins: [ofBilling.origin] })).toEqual([ofBilling.origin]);
  });

  test('are named by their origins, and not by their constructs', () => {
    expect(() => hear({ origins: [{} as never] })).toThrow('[coordination.origin]');
  });
});

test('a bus of its own needs neither a filter nor origins', () => {
  const stack = new Stack(createApp(), 'Shop');
  const holdfast = new Holdfast(stack, 'Holdfast', { fanOut: true });
  holdfast.subscribe(functionIn(stack, 'Audit'), { namespaces: ['shop', 'billing'] });
  expect(heardIn(stack, { namespace: 'shop', origin: 'Earlier/Name' })).toHaveLength(1);
});

test.each<[string, (stage: Stage) => Construct]>([
  ['Live-Shop/Holdfast', (stage) => new Stack(stage, 'Shop')],
  ['shop/Holdfast', (stage) => new Stack(stage, 'Shop', { stackName: 'shop' })],
  ['Live-Shop/Data/Holdfast', (stage) => new Construct(new Stack(stage, 'Shop'), 'Data')],
  ['Live-Shop/Nested/Holdfast', (stage) => new NestedStack(new Stack(stage, 'Shop'), 'Nested')],
])('the origin %s is plain text', (origin, scopeIn) => {
  expect(new Holdfast(scopeIn(new Stage(createApp(), 'Live')), 'Holdfast').origin).toBe(origin);
});

test('the origin tells stacks of one name apart on the bus of a third account', () => {
  const stack = new Stack(createApp(), 'Shop', { env });
  const arn = 'arn:aws:events:eu-west-1:210987654321:event-bus/company';
  const eventBus = EventBus.fromEventBusArn(stack, 'Bus', arn);
  const { origin } = new Holdfast(stack, 'Holdfast', { fanOut: { eventBus } });
  expect(origin).toBe('123456789012/Shop/Holdfast');
});
