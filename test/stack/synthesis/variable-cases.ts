import { Annotations, Aspects, Duration, Lazy, Stack } from 'aws-cdk-lib';
import { ContainerImage, FargateTaskDefinition } from 'aws-cdk-lib/aws-ecs';
import {
  CfnFunction,
  Code,
  Function as LambdaFunction,
  Runtime,
  SingletonFunction,
  WebFunction,
  WebFunctionAuthType,
  WebFunctionCode,
  WebFunctionRuntime,
} from 'aws-cdk-lib/aws-lambda';
import { Bucket, type IBucket } from 'aws-cdk-lib/aws-s3';
import { describe, expect, test } from 'vitest';
import { Holdfast } from '../../../infra/index.ts';
import { infosIn, useApps, warningsIn } from './lifecycle-cases.ts';

type Variables = Record<string, string>;
type Build = (stack: Stack, holdfast: Holdfast) => unknown;

const STAGING = { HOLDFAST_NAMESPACE: 'staging' };
const FUNCTION = {
  runtime: Runtime.NODEJS_26_X,
  handler: 'index.handler',
  code: Code.fromInline('// empty'),
  memorySize: 256,
  timeout: Duration.seconds(30),
};

const PROGRAMS = {
  function: (stack: Stack, environment: Variables = {}) =>
    new LambdaFunction(stack, 'Work', { ...FUNCTION, environment }),
  singleton: (stack: Stack, environment: Variables) =>
    new SingletonFunction(stack, 'Work', { ...FUNCTION, uuid: 'work', environment }),
  container: (stack: Stack, environment: Variables = {}) =>
    new FargateTaskDefinition(stack, 'Task').addContainer('Work', {
      image: ContainerImage.fromRegistry('work'),
      environment,
    }),
  'web function': (stack: Stack, environment: Variables) =>
    new WebFunction(stack, 'Work', {
      runtime: WebFunctionRuntime.NODEJS_26_X,
      code: WebFunctionCode.fromBucket(
        new Bucket(stack, 'Code', { versioned: true }) as IBucket,
        'work.zip',
      ),
      defaultEndpointAuth: WebFunctionAuthType.IAM_AUTH,
      environment,
    }),
};

const HEALTHY: Readonly<Record<string, Build>> = {
  'the same namespace': (stack, holdfast) =>
    holdfast.connect(PROGRAMS.function(stack, STAGING), { namespace: 'staging' }),
  'the default namespace by its name': (stack, holdfast) =>
    holdfast.connect(PROGRAMS.function(stack, { HOLDFAST_NAMESPACE: 'default' })),
  "the table's reference": (stack, holdfast) =>
    holdfast.connect(PROGRAMS.function(stack, { HOLDFAST_TABLE: holdfast.table.tableName })),
  "the table's name": (stack, holdfast) =>
    holdfast.connect(PROGRAMS.function(stack, { HOLDFAST_TABLE: 'coordination' })),
  "the table's ARN, set afterwards": (stack, holdfast) => {
    const work = PROGRAMS.function(stack);
    holdfast.connect(work);
    work.addEnvironment('HOLDFAST_TABLE', holdfast.table.tableArn);
  },
  'an acknowledged change': (stack, holdfast) => {
    const work = PROGRAMS.function(stack, STAGING);
    holdfast.connect(work, { namespace: 'test' });
    Annotations.of(work).acknowledgeInfo('holdfast:replacedVariable');
  },
};

/** Checks the messages about variables that both `connect` and the app set. */
export function describeVariables(): void {
  describe('the variables of a connected program', { timeout: 120_000 }, () => {
    const createApp = useApps();
    const synthesize = (build: Build) => {
      const app = createApp();
      const stack = new Stack(app, 'Shop');
      build(stack, new Holdfast(stack, 'Holdfast', { tableName: 'coordination' }));
      const { template } = app.synth().getStackByName('Shop');
      // A warning would fail `cdk synth --strict`.
      expect(warningsIn(stack)).toEqual([]);
      return { infos: infosIn(stack), template: JSON.stringify(template) };
    };

    test.each(Object.entries(PROGRAMS))('are replaced with a message in a %s', (_, create) => {
      const { infos, template } = synthesize((stack, holdfast) => {
        const program = create(stack, { ...STAGING, HOLDFAST_TABLE: 'other' });
        holdfast.connect(program, { namespace: 'test' });
        holdfast.connect(program, { namespace: 'test' });
      });
      expect(infos).toEqual([
        expect.stringMatching(/replaces .*HOLDFAST_TABLE \('other'\).*fromTable/),
        expect.stringMatching(/replaces .*HOLDFAST_NAMESPACE \('staging'\).*option namespace/),
      ]);
      expect(template).not.toContain('staging');
    });

    test.each(Object.entries(PROGRAMS))('keep a %s of staging out of the default', (_, create) => {
      expect(() =>
        synthesize((stack, holdfast) => holdfast.connect(create(stack, STAGING))),
      ).toThrow(/replaces .*HOLDFAST_NAMESPACE \('staging'\).*\('default'\).*option namespace/);
    });

    test.each(['function', 'container'] as const)('get a message if a %s changes them', (kind) => {
      const { infos, template } = synthesize((stack, holdfast) => {
        const program = PROGRAMS[kind](stack);
        holdfast.connect(program);
        program.addEnvironment('HOLDFAST_NAMESPACE', 'staging');
      });
      expect(infos).toEqual([expect.stringMatching(/'staging'.*overrides.*option namespace/)]);
      expect(template).toContain('staging');
    });

    test('get a message if an aspect overrides them', () => {
      const { infos } = synthesize((stack, holdfast) => {
        holdfast.connect(PROGRAMS.function(stack));
        const path = 'Environment.Variables.HOLDFAST_TABLE';
        Aspects.of(stack).add({
          visit: (node) =>
            void (node instanceof CfnFunction && node.addPropertyOverride(path, 'other')),
        });
      });
      expect(infos).toEqual([expect.stringContaining("HOLDFAST_TABLE ('other') overrides")]);
    });

    test('are not resolved for the message', () => {
      const HOLDFAST_NAMESPACE = Lazy.string({ produce: () => expect.unreachable() });
      const build: Build = (stack, holdfast) =>
        holdfast.connect(PROGRAMS.function(stack, { HOLDFAST_NAMESPACE }));
      expect(() => synthesize(build)).toThrow('HOLDFAST_NAMESPACE with');
    });

    test.each(Object.entries(HEALTHY))('get no message for %s', (_, build) => {
      expect(synthesize(build).infos).toEqual([]);
    });
  });
}
