import { CfnParameter, type Environment, Stack } from 'aws-cdk-lib';
import { EventBus } from 'aws-cdk-lib/aws-events';
import { describe, expect, test } from 'vitest';
import { Holdfast } from '../../../infra/index.ts';
import type { Bus } from '../../../infra/props.ts';
import { useApps } from './lifecycle-cases.ts';

const ENV = { account: '123456789012', region: 'eu-west-1' };

const byName = (name: string) => (stack: Stack) => EventBus.fromEventBusName(stack, 'Bus', name);
const byArn = (account: string) => (stack: Stack) =>
  EventBus.fromEventBusArn(stack, 'Bus', `arn:aws:events:eu-west-1:${account}:event-bus/orders`);

/** Checks the rule that fails a deployment if an imported bus is missing. */
export function describeImportedBus(): void {
  describe('the check that a bus exists', { timeout: 120_000 }, () => {
    const createApp = useApps();
    function synthesize(
      busOf: (stack: Stack) => Bus,
      env: Environment = ENV,
      after = (_: Stack) => {},
    ) {
      const app = createApp();
      const stack = new Stack(app, 'Shop', { env });
      new Holdfast(stack, 'Holdfast', { fanOut: { eventBus: busOf(stack) }, sentinel: false });
      after(stack);
      const { Resources, Conditions } = app.synth().getStackByName('Shop').template;
      const rules = Object.values<{ Type: string; Condition?: string }>(Resources).filter(
        ({ Type }) => Type === 'AWS::Events::Rule',
      );
      return { rules, conditionOf: (name = '') => Conditions?.[name] };
    }

    test.each([
      ['by its name', byName('orders'), ENV],
      ['by its name, in a stack without an account', byName('orders'), {}],
      ['by its ARN', byArn(ENV.account), ENV],
    ])('puts a disabled rule on a bus that is imported %s', (_, busOf, env) => {
      const Properties = expect.objectContaining({ EventBusName: 'orders', State: 'DISABLED' });
      expect(synthesize(busOf, env).rules).toEqual([{ Type: 'AWS::Events::Rule', Properties }]);
    });

    test("leaves it to the deployment whether an ARN is of the stack's account", () => {
      const { rules, conditionOf } = synthesize(byArn(ENV.account), {});
      expect(rules.map(({ Condition }) => conditionOf(Condition))).toEqual([
        { 'Fn::Equals': [ENV.account, { Ref: 'AWS::AccountId' }] },
      ]);
    });

    test.each<[string, (stack: Stack) => Bus]>([
      ['the default bus', byName('default')],
      ["another account's bus", byArn('210987654321')],
      ['a bus of the stack', (stack) => new EventBus(stack, 'Bus')],
      [
        "an ARN from a parameter, which may be another account's",
        (stack) =>
          EventBus.fromEventBusArn(stack, 'Bus', new CfnParameter(stack, 'Arn').valueAsString),
      ],
    ])('puts no rule on %s', (_, busOf) => {
      expect(synthesize(busOf).rules).toEqual([]);
    });

    test.each([
      ['orders', 0],
      ['order', 1],
    ])('beside a later stack that creates the bus %s, makes %i rules', (eventBusName, count) => {
      const addStack = ({ node }: Stack) =>
        void new EventBus(new Stack(node.root, 'Buses', { env: ENV }), 'Bus', { eventBusName });
      expect(synthesize(byName('orders'), ENV, addStack).rules).toHaveLength(count);
    });
  });
}
