import { type App, Stack, Stage } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { beforeAll, describe, expect, test } from 'vitest';
import { Holdfast } from '../../../infra/index.ts';
import { useApps } from './lifecycle-cases.ts';
import type { StackTemplate } from './stack-runner.ts';

type Place = (app: App) => [scope: Construct, id: string];

interface Names {
  readonly stackName?: string;
  readonly eventBusName?: string;
}

const IN_STAGE: Place = (app) => [new Stage(app, 'Prod'), 'Shop'];

/** Plays the manual's steps for moving a deployed stack within its app. */
export function describeMove(): void {
  describe('a stack that is moved', { timeout: 120_000 }, () => {
    const createApp = useApps();

    /** Returns what CloudFormation knows the stack, the table, and the bus by. */
    function synthesize(place: Place, { stackName, eventBusName }: Names) {
      const stack = new Stack(...place(createApp()), stackName ? { stackName } : {});
      new Holdfast(stack, 'Coordination', { fanOut: eventBusName ? { eventBusName } : true });
      const { template } = (Stage.of(stack) as Stage).synth().getStackByName(stack.stackName);
      const resources = Object.entries((template as StackTemplate).Resources);
      const [table, bus] = ['AWS::DynamoDB::GlobalTable', 'AWS::Events::EventBus'].map((type) =>
        resources.find(([, { Type }]) => Type === type),
      );
      return {
        stackName: stack.stackName,
        eventBusName: `${bus?.[1].Properties.Name}`,
        table,
        bus,
      };
    }

    let deployed: ReturnType<typeof synthesize>;
    beforeAll(() => {
      deployed = synthesize((app) => [app, 'Shop'], {});
    }, 120_000);

    test.each<[string, Place]>([
      ['into a Stage', IN_STAGE],
      ['to another id', (app) => [app, 'Store']],
    ])('%s keeps its table and its bus', (_, place) => {
      expect(deployed.table).toBeDefined();
      expect(synthesize(place, deployed)).toEqual(deployed);
    });

    test.each(['stackName', 'eventBusName'] as const)('control: loses an unset %s', (name) => {
      const moved = synthesize(IN_STAGE, { ...deployed, [name]: undefined });
      expect(moved[name]).not.toBe(deployed[name]);
    });
  });
}
