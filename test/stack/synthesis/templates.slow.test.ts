import { readFileSync } from 'node:fs';
import {
  App,
  CfnCondition,
  CfnDeletionPolicy,
  CfnOutput,
  CfnParameter,
  CfnResource,
  DefaultStackSynthesizer,
  Fn,
  type IStackSynthesizer,
  Stack,
} from 'aws-cdk-lib';
import type { CfnEventBus } from 'aws-cdk-lib/aws-events';
import { ManagedPolicy } from 'aws-cdk-lib/aws-iam';
import { CfnFunction } from 'aws-cdk-lib/aws-lambda';
import { expect, test } from 'vitest';
import { HANDLERS_CONTEXT } from '../../../infra/handlers.ts';
import { COMPLETE, Holdfast, type PartsProps } from '../../../infra/index.ts';
import { DEFAULT_NAMESPACE } from '../../../lib/core/runtime/options.ts';
import { bundleOf } from '../../integration/functions/load-handler.ts';
import { recordClaimTraffic } from '../../support/claim-traffic.ts';
import { removeAssembliesAfterAll } from './assemblies.ts';
import { isAllowed } from './policy.ts';
import { resolveTemplate } from './resolve-template.ts';

interface TemplateOptions {
  readonly parts: PartsProps;
  readonly description: string;
  readonly hasPreview: boolean;
}

const TABLE = 'The table of Holdfast, and a policy for programs that use it';
const ALL_PARTS = 'The table of Holdfast with all its functions, alarms and a dashboard';

/**
 * `templates/` has the stacks for users without the CDK. This command updates them:
 *
 *     npx vitest run test/stack/synthesis/templates.slow.test.ts --update
 */
test.each<readonly [string, TemplateOptions]>([
  ['table', { parts: {}, description: TABLE, hasPreview: true }],
  // The Serverless Framework takes only a string as a deletion policy, and so no `Fn::If`.
  ['serverless', { parts: {}, description: TABLE, hasPreview: false }],
  ['complete', { parts: COMPLETE, description: ALL_PARTS, hasPreview: true }],
])('templates/%s.json is what the construct makes', { timeout: 120_000 }, async (name, options) => {
  const text = `${allowRestoredTable(JSON.stringify(await templateOf(options), undefined, 2))}\n`;
  await expect(text).toMatchFileSnapshot(`../../../templates/${name}.json`);
  // CloudFormation's limit for a template without a bucket.
  expect(text.length).toBeLessThan(51_200);
});

test.each(['table', 'complete'])('only a preview of %s.json leaves nothing behind', (name) => {
  const path = `templates/${name}.json`;
  const { Parameters, Conditions } = JSON.parse(readFileSync(path, 'utf8'));
  expect(Parameters.Preview.Default).toBe('false');
  expect(Conditions.IsPreview).toEqual({ 'Fn::Equals': [{ Ref: 'Preview' }, 'true'] });
  const preview = resolveTemplate(path, { Preview: 'true' }).Resources;
  const lasting = resolveTemplate(path).Resources;
  expect(JSON.stringify(preview)).not.toMatch(/"Retain"|"DeletionProtectionEnabled":true/);
  expect(lasting.Table).toMatchObject({
    DeletionPolicy: 'Retain',
    UpdateReplacePolicy: 'Retain',
    Properties: { Replicas: [{ DeletionProtectionEnabled: true }] },
  });
});

test("the manual gives the Serverless Framework table.json's resources without a preview", () => {
  const manual = readFileSync('templates/README.md', 'utf8');
  const [, included = ''] = /\$\{file\(node_modules\/holdfast\/(.+?)\)/.exec(manual) ?? [];
  expect(JSON.parse(readFileSync(included, 'utf8')).Resources.Table.DeletionPolicy).toBe('Retain');
  expect(resolveTemplate(included).Resources).toEqual(
    resolveTemplate('templates/table.json').Resources,
  );
});

test.each(['table', 'serverless', 'complete'])(
  'the policy of %s.json allows every request of claims, in its namespace only',
  async (name) => {
    const { Resources } = resolveTemplate(`templates/${name}.json`, { Namespace: 'photos' });
    const { Statement } = Resources.ClientPolicy.Properties.PolicyDocument;
    const verdictsIn = async (namespace: string) => {
      const { accesses } = await recordClaimTraffic(namespace);
      const verdicts = accesses.map(({ action, partition }) => {
        const context = { 'dynamodb:LeadingKeys': [partition] };
        return isAllowed(Statement, { action, resource: '<Table.Arn>', context });
      });
      return [...new Set(verdicts)];
    };
    expect(await verdictsIn('photos')).toEqual([true]);
    expect(await verdictsIn('videos')).toEqual([false]);
  },
);

removeAssembliesAfterAll();

async function templateOf({ parts, description, hasPreview }: TemplateOptions): Promise<object> {
  const handlers = (await bundleOf('fanout')).replace('/fanout/handler.mjs', '');
  // The rules take seconds, and `infra.slow.test.ts` applies them to the same construct.
  process.env.CDK_VALIDATION = 'false';
  const app = new App({ analyticsReporting: false, context: { [HANDLERS_CONTEXT]: handlers } });
  const options = { generateBootstrapVersionRule: false };
  const synthesizer = new DefaultStackSynthesizer(options) as IStackSynthesizer;
  const stack = new Stack(app, 'Template', { description, synthesizer });
  const holdfast = new Holdfast(stack, 'Holdfast', parts);

  const { valueAsString: namespace } = new CfnParameter(stack, 'Namespace', {
    default: DEFAULT_NAMESPACE,
    description: 'Namespace that programs with the policy can use',
  });
  const policy = new ManagedPolicy(stack, 'ClientPolicy');
  // Users' templates refer to these two by name.
  for (const [name, { node }] of Object.entries({ Table: holdfast.table, ClientPolicy: policy })) {
    (node.defaultChild as CfnResource).overrideLogicalId(name);
  }
  holdfast.grantClient(policy, { namespaces: [namespace] });
  new CfnOutput(stack, 'TableName', { value: holdfast.table.tableName });
  new CfnOutput(stack, 'ClientPolicyArn', { value: policy.managedPolicyArn });
  if (holdfast.eventBus !== undefined) {
    // CloudFormation generates no names for buses, and a changed name replaces the bus. So the
    // default must stay the name that existing stacks have.
    const bus = holdfast.eventBus.node.defaultChild as CfnEventBus;
    bus.name = new CfnParameter(stack, 'BusName', {
      default: 'TemplateHoldfastBusD88FFC40',
      allowedPattern: '[A-Za-z0-9._-]{1,256}',
      description: 'Name of the event bus. Each stack in an account and region needs its own',
    }).valueAsString;
    new CfnOutput(stack, 'EventBusName', { value: holdfast.eventBus.eventBusName });
  }
  for (const each of stack.node.findAll()) {
    if (!(each instanceof CfnFunction)) continue;
    // `aws cloudformation package` and `sam package` upload the folder and insert its address.
    const folder = each.node.path.includes('/FanOut/') ? 'fanout' : 'sentinel';
    each.addPropertyOverride('Code', `../dist/handlers/${folder}`);
  }
  if (hasPreview) addPreviewParameter(stack, holdfast.table.node.defaultChild as CfnResource);
  addRestoreParameter(stack, holdfast.table.node.defaultChild as CfnResource);
  return app.synth().getStackByName('Template').template;
}

/** With {@link allowRestoredTable}, does at deployment what `Holdfast.fromTable` does at synthesis. */
function addRestoreParameter(stack: Stack, table: CfnResource): void {
  const streamArn = new CfnParameter(stack, 'RestoredStreamArn', {
    default: '',
    allowedPattern: '(arn:[^/]+:table/[^/]+/stream/[^/]+)?',
    constraintDescription: "must be empty, or the ARN of a table's stream",
    description:
      "After a restore, the ARN of the restored table's stream. The stack then uses that table. " +
      'Keep it set, or the stack creates a new, empty table',
  });
  const expression = Fn.conditionEquals(streamArn.value, '');
  table.cfnOptions.condition = new CfnCondition(stack, 'CreatesTable', { expression });
}

/**
 * Makes each reference to the table conditional. Each takes one line, or `complete.json` would
 * exceed CloudFormation's limit.
 */
function allowRestoredTable(template: string): string {
  const StreamArn = { Ref: 'RestoredStreamArn' };
  // The slash keeps the index in range if the parameter is empty.
  const path = { 'Fn::Split': ['/', { 'Fn::Join': ['', [StreamArn, '/']] }] };
  const restored: Readonly<Record<string, object>> = {
    Name: { 'Fn::Select': [1, path] },
    Arn: { 'Fn::Select': [0, { 'Fn::Split': ['/stream/', StreamArn] }] },
    StreamArn,
  };
  const reference = /\{\s*(?:"Ref": "Table"|"Fn::GetAtt": \[\s*"Table",\s*"(\w+)"\s*\])\s*\}/g;
  return template.replace(reference, (created, attribute = 'Name') =>
    JSON.stringify({ 'Fn::If': ['CreatesTable', JSON.parse(created), restored[attribute]] }),
  );
}

/** Does at deployment what `removalPolicy: DESTROY` does at synthesis. */
function addPreviewParameter(stack: Stack, table: CfnResource): void {
  const preview = new CfnParameter(stack, 'Preview', {
    default: 'false',
    allowedValues: ['false', 'true'],
    description: 'If true, the table and all its data are deleted with the stack',
  });
  new CfnCondition(stack, 'IsPreview', { expression: Fn.conditionEquals(preview.value, 'true') });
  const isProtected = Fn.conditionIf('IsPreview', false, true);
  table.addPropertyOverride('Replicas.0.DeletionProtectionEnabled', isProtected);
  for (const each of stack.node.findAll().filter(CfnResource.isCfnResource)) {
    if (each.cfnOptions.deletionPolicy !== CfnDeletionPolicy.RETAIN) continue;
    for (const policy of ['DeletionPolicy', 'UpdateReplacePolicy']) {
      each.addOverride(policy, Fn.conditionIf('IsPreview', 'Delete', 'Retain'));
    }
  }
}
