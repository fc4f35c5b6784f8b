import { Annotations, Aspects, CfnParameter, Stack } from 'aws-cdk-lib';
import { ContainerImage, FargateTaskDefinition } from 'aws-cdk-lib/aws-ecs';
import { CfnFunction } from 'aws-cdk-lib/aws-lambda';
import { describe, expect, test } from 'vitest';
import { type Connectable, type ConnectableContainer, Holdfast } from '../../../infra/index.ts';
import { functionIn } from './connection-cases.ts';
import { infosIn, useApps, warningsIn } from './lifecycle-cases.ts';

type CreateProgram = (stack: Stack) => Connectable | ConnectableContainer;

function sized(stack: Stack, memorySize: number | undefined) {
  const fn = functionIn(stack, 'Function');
  (fn.node.defaultChild as CfnFunction).memorySize = memorySize;
  return fn;
}

function timed(stack: Stack, timeout: number | undefined) {
  const fn = functionIn(stack, 'Function');
  (fn.node.defaultChild as CfnFunction).timeout = timeout;
  return fn;
}

function withAspect(change: (resource: CfnFunction) => unknown): CreateProgram {
  return (stack) => {
    Aspects.of(stack).add({ visit: (node) => void (node instanceof CfnFunction && change(node)) });
    return sized(stack, undefined);
  };
}

const HEALTHY: Readonly<Record<string, CreateProgram>> = {
  '256 MB': (stack) => sized(stack, 256),
  'a size from a parameter': (stack) =>
    sized(stack, new CfnParameter(stack, 'Size', { type: 'Number' }).valueAsNumber),
  'a size that an aspect sets': withAspect((each) => Object.assign(each, { memorySize: 512 })),
  'a size that an aspect overrides': withAspect((each) =>
    each.addPropertyOverride('MemorySize', 512),
  ),
  acknowledgeInfo: (stack) => {
    Annotations.of(stack).acknowledgeInfo('holdfast:littleMemory');
    return sized(stack, 128);
  },
  acknowledgeWarning: (stack) => {
    Annotations.of(stack).acknowledgeWarning('holdfast:littleMemory');
    return sized(stack, 128);
  },
  '4 seconds': (stack) => timed(stack, 4),
  'a timeout from a parameter': (stack) =>
    timed(stack, new CfnParameter(stack, 'Seconds', { type: 'Number' }).valueAsNumber),
  'a timeout that is overridden': (stack) => {
    const fn = timed(stack, undefined);
    (fn.node.defaultChild as CfnFunction).addPropertyOverride('Timeout', 30);
    return fn;
  },
  'an acknowledged timeout': (stack) => {
    Annotations.of(stack).acknowledgeInfo('holdfast:shortTimeout');
    return timed(stack, 2);
  },
  'a container': (stack) =>
    new FargateTaskDefinition(stack, 'Task').addContainer('Web', {
      image: ContainerImage.fromRegistry('web'),
      memoryLimitMiB: 128,
    }),
  'a program that is no construct': (stack) => ({
    grantPrincipal: sized(stack, 128).grantPrincipal,
    addEnvironment: () => undefined,
  }),
};

/** Checks the messages of `connect` about a function's memory and timeout. */
export function describeFunctionSize(): void {
  describe('the memory and timeout of a connected program', { timeout: 120_000 }, () => {
    const createApp = useApps();
    const infosFor = (createProgram: CreateProgram) => {
      const app = createApp();
      const stack = new Stack(app, 'Shop');
      const [holdfast, program] = [new Holdfast(stack, 'Holdfast'), createProgram(stack)];
      holdfast.connect(program);
      holdfast.connect(program);
      app.synth();
      // A warning would fail `cdk synth --strict`.
      expect(warningsIn(stack)).toEqual([]);
      return infosIn(stack);
    };

    test.each([undefined, 128, 255])('gets one info message for a size of %s', (size) => {
      expect(infosFor((stack) => sized(stack, size))).toEqual([
        expect.stringContaining(`has ${size ?? 128} MB`),
      ]);
    });

    test.each([undefined, 1, 3])('gets one info message for a timeout of %s', (seconds) => {
      expect(infosFor((stack) => timed(stack, seconds))).toEqual([
        expect.stringContaining(`times out after ${seconds ?? 3} s`),
      ]);
    });

    test.each(Object.entries(HEALTHY))('gets no message for %s', (_, createProgram) => {
      expect(infosFor(createProgram)).toEqual([]);
    });
  });
}
