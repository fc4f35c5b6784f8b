import { dirname } from 'node:path';
import { App, NestedStack, RemovalPolicy, Stack, Stage } from 'aws-cdk-lib';
import { Template } from 'aws-cdk-lib/assertions';
import { Construct } from 'constructs';
import { beforeAll, describe, expect, test } from 'vitest';
import { HANDLERS_CONTEXT } from '../../../infra/handlers.ts';
import { COMPLETE, Holdfast, type HoldfastProps } from '../../../infra/index.ts';
import { bundleOf } from '../../integration/functions/load-handler.ts';
import { removeAssembliesAfterAll } from './assemblies.ts';
import { GUARDED } from './props-cases.ts';

/** Returns a function that creates apps, for tests that arrange their own stacks. */
export function useApps(): () => App {
  let handlers: string;
  beforeAll(async () => {
    handlers = dirname(dirname(await bundleOf('fanout')));
  }, 120_000);
  removeAssembliesAfterAll();
  return () => {
    // The CDK's own rules take seconds.
    process.env.CDK_VALIDATION = 'false';
    return new App({ context: { [HANDLERS_CONTEXT]: handlers } });
  };
}

export const warningsIn = (scope: Construct): string[] => messagesIn(scope, 'warning');
export const infosIn = (scope: Construct): string[] => messagesIn(scope, 'info');

function messagesIn(scope: Construct, level: 'warning' | 'info'): string[] {
  const entries = scope.node.findAll().flatMap(({ node }) => node.metadata);
  return entries.filter(({ type }) => type === `aws:cdk:${level}`).map(({ data }) => data);
}

export function resourcesIn(stack: Stack, type: string) {
  return Object.values(Template.fromStack(stack).findResources(`AWS::${type}`));
}

/** Checks what happens to a stack after its first deployment: a copy, a move, and its deletion. */
export function describeLifecycle(): void {
  describe('a stack that is destroyed', { timeout: 120_000 }, () => {
    const createApp = useApps();
    const { DESTROY, RETAIN_ON_UPDATE_OR_DELETE } = RemovalPolicy;

    test.each<readonly [HoldfastProps, boolean, string]>([
      [{ removalPolicy: DESTROY }, false, 'Delete'],
      [{ removalPolicy: DESTROY, deletionProtection: true }, true, 'Delete'],
      [{ removalPolicy: RETAIN_ON_UPDATE_OR_DELETE }, true, 'Retain'],
      [{}, true, 'Retain'],
    ])(
      'with %j has protection %s, and for all logs the policy %s',
      (props, isProtected, policy) => {
        const stack = new Stack(createApp(), 'Preview');
        const holdfast = new Holdfast(stack, 'Holdfast', { ...COMPLETE, ...props });
        holdfast.guardRollout(GUARDED);
        Holdfast.fromTable(stack, 'Parts', holdfast.table, { guardedRollouts: [GUARDED] });
        const [table] = resourcesIn(stack, 'DynamoDB::GlobalTable');
        expect(table?.Properties.Replicas[0].DeletionProtectionEnabled).toBe(isProtected);
        const logs = resourcesIn(stack, 'Logs::LogGroup');
        expect(logs.map(({ DeletionPolicy }) => DeletionPolicy)).toEqual(Array(4).fill(policy));
      },
    );
  });

  describe('the name of the bus', { timeout: 120_000 }, () => {
    const createApp = useApps();

    test('is in a warning if it ignores the name of the stack, and can be kept in a Stage', () => {
      const before = new Stack(createApp(), 'Shop', { stackName: 'shop-dev' });
      new Holdfast(before, 'Holdfast', { fanOut: true });
      const [, eventBusName = ''] = /must keep '(\w+)'/.exec(`${warningsIn(before)}`) ?? [];
      const after = new Stack(new Stage(createApp(), 'Dev'), 'Shop', { stackName: 'shop-dev' });
      new Holdfast(after, 'Holdfast', { fanOut: { eventBusName } });
      expect(warningsIn(after)).toEqual([]);
      // The CDK names a rule's permission after the whole path. It has no state.
      const [moved, deployed] = [after, before].map((stack) =>
        Object.keys(Template.fromStack(stack).toJSON().Resources).filter(
          (id) => !id.includes('AllowEventRule'),
        ),
      );
      expect(moved).toEqual(deployed);
      expect(resourcesIn(after, 'Events::EventBus')).toEqual(
        resourcesIn(before, 'Events::EventBus'),
      );
    });

    test.each<readonly [string, number, (app: App) => Stack]>([
      ['a stack that is named by its id', 0, (app) => new Stack(app, 'shop-dev')],
      ['a stage', 0, (app) => new Stack(new Stage(app, 'Shop'), 'Shop')],
      ['a stack in a construct', 0, (app) => new Stack(new Construct(app, 'Team'), 'Shop')],
      ['a nested stack', 0, (app) => new NestedStack(new Stack(app, 'Shop'), 'Data')],
      [
        'a nested stack of a renamed one',
        1,
        (app) => new NestedStack(new Stack(app, 'Shop', { stackName: 'Shop-dev' }), 'Data'),
      ],
    ])('in %s causes %i warnings', (_, count, createStack) => {
      const stack = createStack(createApp());
      new Holdfast(stack, 'Holdfast', { fanOut: true });
      expect(warningsIn(stack)).toHaveLength(count);
    });
  });
}
