import { type App, Stack, Stage } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { beforeAll, describe, expect, test } from 'vitest';
import { Holdfast } from '../../../infra/index.ts';
import { expectUnchanged, section } from '../../recipes/passage.ts';
import { useApps } from './lifecycle-cases.ts';
import type { StackTemplate } from './stack-runner.ts';

const STEPS = section(
  'docs/reference/stack.md#Keep the bus when you move a stack',
  `
Moving a stack into a \`Stage\`, or changing its id, changes the default names of the stack and of its event bus. The next
deployment would create a second stack, with an empty table. To keep the table and the bus:

1. Before the move, find the stack's name in CloudFormation, and set the stack's \`stackName\` to it.
2. If Holdfast has created a bus, find the bus's \`Name\` in the stack's template, and set \`fanOut.eventBusName\` to it.
3. Run \`npx cdk synth\`. If it warns that the table has a generated name, [keep that name too](#the-name-of-the-table).
4. Run \`npx cdk diff '**'\`. It should show no change to the table or the bus.
5. Move the stack in your code. Keep its \`env\`, and the ids of the constructs in it.
6. Run \`npx cdk diff '**'\` again. Without \`'**'\`, the command skips the stacks of a \`Stage\`.
7. Deploy only if that output lists your stack, and neither adds nor replaces a table or a bus.
`,
);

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
      expectUnchanged(STEPS);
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
