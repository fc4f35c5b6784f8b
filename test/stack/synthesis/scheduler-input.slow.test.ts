import { readFileSync } from 'node:fs';
import { Stack } from 'aws-cdk-lib';
import { Template } from 'aws-cdk-lib/assertions';
import * as lambda from 'aws-cdk-lib/aws-lambda';
import * as scheduler from 'aws-cdk-lib/aws-scheduler';
import * as targets from 'aws-cdk-lib/aws-scheduler-targets';
import { expect, test } from 'vitest';
import { type Edit, findRecipe } from '../../recipes/load.ts';
import { codeBlocks } from '../../release/package/markdown.ts';

const MODULES = {
  'aws-cdk-lib/aws-scheduler': scheduler,
  'aws-cdk-lib/aws-scheduler-targets': targets,
};

function synthesizeInput(edit?: Edit): unknown {
  const recipe = findRecipe<(stack: Stack, fn: lambda.IFunction) => void>(['scheduleReport'], edit);
  const stack = new Stack();
  recipe({}, MODULES)(stack, lambda.Function.fromFunctionName(stack, 'Report', 'report'));
  const [schedule] = Object.values(
    Template.fromStack(stack).findResources('AWS::Scheduler::Schedule'),
  );
  return JSON.parse(schedule?.Properties.Target.Input);
}

test('the retired CDK recipe gives a schedule the input that onSchedule needs', () => {
  const blocks = codeBlocks(readFileSync('docs/schedules.md', 'utf8'));
  const needed = JSON.parse(blocks.find(({ language }) => language === 'json')?.code ?? '');
  expect(synthesizeInput()).toEqual(needed);
  expect(synthesizeInput({ find: 'scheduledTime', replace: 'executionId' })).toEqual({
    ...needed,
    time: '<aws.scheduler.execution-id>',
  });
}, 60_000);
