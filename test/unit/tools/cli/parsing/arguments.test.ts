import { Option } from '@commander-js/extra-typings';
import { expect, test } from 'vitest';
import { operatorLabel } from '../../../../../tools/admin/operator.ts';
import { applyAwsOptions } from '../../../../../tools/cli/aws/aws-options.ts';
import { refuseAmbiguousFlags } from '../../../../../tools/cli/parsing/operands.ts';
import { parseDuration } from '../../../../../tools/cli/parsing/values.ts';
import { TestCli } from '../../../../support/system/command-line.ts';

test.each([
  ['lock deploy ./run.sh -s prod', 'lock deploy -- ./run.sh -s prod'],
  ['-s lock lock -n 2 x ls --json', '-s lock lock -n 2 x -- ls --json'],
  ['elect x --value a node --version', 'elect x --value a -- node --version'],
  ['lock x npm test -- a$b', "lock x -- npm test -- 'a$b'"],
])('`%s` is ambiguous', async (line, corrected) => {
  await expect(new TestCli().run(line.split(' '))).rejects.toThrow(`holdfast ${corrected}`);
});

test.each([
  'lock x -- run -s a',
  'lock x -s a --try run b',
  'lock x head -1 -',
  'lock x run -- -s a',
])('`%s` is not ambiguous', (line) => {
  expect(() => refuseAmbiguousFlags(line.split(' '), [new Option('-s <name>')])).not.toThrow();
});

test('durations have units, and count seconds without one', () => {
  const texts = ['0', '1.5', '250ms', '5m', '5 min', '1h30m'];
  expect(texts.map(parseDuration)).toEqual([0, 1_500, 250, 300_000, 300_000, 5_400_000]);
  for (const text of ['', '-5m', '5x', 'm', '1h30', '5mo']) {
    expect(() => parseDuration(text), text).toThrow('duration');
  }
});

test('AWS options have the precedence of the AWS CLI', () => {
  const regionOf = (region: string | undefined, environment: NodeJS.ProcessEnv) => {
    applyAwsOptions({ region }, environment);
    return environment.AWS_REGION;
  };
  expect(regionOf('a', { AWS_REGION: 'b', AWS_DEFAULT_REGION: 'c' })).toBe('a');
  expect(regionOf(undefined, { AWS_REGION: 'b', AWS_DEFAULT_REGION: 'c' })).toBe('b');
  expect(regionOf(undefined, { AWS_DEFAULT_REGION: 'c' })).toBe('c');
});

test('the label of an operator names the person behind sudo, and is never too long', () => {
  expect(operatorLabel({ SUDO_USER: 'ada' })).toMatch(/^ada@.+\/\d+$/);
  expect(operatorLabel({ HOLDFAST_USER: 'x'.repeat(200) })).toMatch(/^x{64}@.{3,63}$/);
});
