import { NestedStack, Stack } from 'aws-cdk-lib';
import { type IRole, Role, ServicePrincipal } from 'aws-cdk-lib/aws-iam';
import { Alias, type IFunction, type IVersion } from 'aws-cdk-lib/aws-lambda';
import { describe, expect, test } from 'vitest';
import { Holdfast } from '../../../infra/index.ts';
import { functionIn } from './connection-cases.ts';
import { resourcesIn, useApps } from './lifecycle-cases.ts';

type Stacks = Readonly<Record<'data' | 'shared' | 'service', Stack>>;

const roleIn = (stack: Stack) =>
  new Role(stack, 'Role', { assumedBy: new ServicePrincipal('lambda.amazonaws.com') }) as IRole;

const ROLE_ELSEWHERE: Readonly<Record<string, (stacks: Stacks) => unknown>> = {
  'beside the table': ({ data, service }) => functionIn(service, 'Fn', { role: roleIn(data) }),
  'in a third stack, with its own retries': ({ shared, service }) =>
    functionIn(service, 'Fn', { role: roleIn(shared), retryAttempts: 1 }),
  'in the parent of its nested stack': ({ service }) =>
    functionIn(new NestedStack(service, 'Nested'), 'Fn', { role: roleIn(service) }),
  'beside the function of its alias': ({ shared, service }) =>
    new Alias(shared, 'Live', {
      aliasName: 'live',
      version: functionIn(service, 'Fn').currentVersion as IVersion,
    }),
};

/** Checks where a subscriber's role gets the permission for its dead-letter queue. */
export function describeSubscriberRoles(): void {
  describe("a subscriber's role", { timeout: 120_000 }, () => {
    const createApp = useApps();
    function arrange() {
      const app = createApp();
      const [data, shared, service] = [
        new Stack(app, 'A'),
        new Stack(app, 'B'),
        new Stack(app, 'C'),
      ];
      const holdfast = new Holdfast(data, 'Holdfast', { fanOut: true });
      return { holdfast, data, shared, service };
    }
    const ownPoliciesIn = (stack: Stack) =>
      resourcesIn(stack, 'IAM::Policy')
        .map(({ Properties }) => Properties)
        .filter(({ PolicyName }) => /^HoldfastDeadLetters[\da-f]{42}$/.test(PolicyName));

    test.each(Object.entries(ROLE_ELSEWHERE))('%s makes no cycle', (_, createFunction) => {
      const { holdfast, ...stacks } = arrange();
      const { deadLetters } = holdfast.subscribe(createFunction(stacks) as IFunction);
      const stack = Stack.of(deadLetters);
      const queueArn = stack.resolve(deadLetters.queueArn);
      // This also finds a cycle through a nested stack, which synthesis lets pass.
      resourcesIn(stacks.service, 'IAM::Policy');
      expect(ownPoliciesIn(stack).map(({ PolicyDocument }) => PolicyDocument.Statement)).toEqual([
        [{ Action: 'sqs:SendMessage', Effect: 'Allow', Resource: queueArn }],
      ]);
      expect(resourcesIn(stack, 'Lambda::EventInvokeConfig')).toMatchObject([
        {
          Properties: { DestinationConfig: { OnFailure: { Destination: queueArn } } },
          DependsOn: [expect.stringContaining('HoldfastDeadLettersSend')],
        },
      ]);
    });

    test('that two stacks share gets a policy of another name from each', () => {
      const { holdfast, data, shared, service } = arrange();
      const role = roleIn(data);
      for (const stack of [shared, service]) holdfast.subscribe(functionIn(stack, 'Fn', { role }));
      const names = [shared, service].flatMap(ownPoliciesIn).map(({ PolicyName }) => PolicyName);
      expect(new Set(names).size).toBe(2);
    });

    test('gets no further policy if it is beside the queue, or imported', () => {
      const { holdfast, service } = arrange();
      const role = Role.fromRoleName(service, 'Imported', 'subscriber');
      holdfast.subscribe(functionIn(service, 'Plain'));
      holdfast.subscribe(functionIn(service, 'Fn', { role }));
      expect(resourcesIn(service, 'Lambda::EventInvokeConfig')).toHaveLength(2);
      expect(ownPoliciesIn(service)).toEqual([]);
    });
  });
}
