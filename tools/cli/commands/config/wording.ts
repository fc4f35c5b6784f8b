import type { Publication, PublishOptions } from '../../../../lib/config/index.ts';
import { HoldfastError } from '../../../../lib/core/util/errors.ts';
import { jsonLines, printable } from '../../../admin/format/text.ts';
import type { CommandResult } from '../../terminal/result.ts';
import { describeSteps } from './steps.ts';

export function missing(name: string): HoldfastError {
  return new HoldfastError('config-missing', `there is no ${title(name)}`);
}

export function title(name: string): string {
  return `document ${printable(name)}`;
}

export function published(
  { version }: Publication,
  { rollout }: PublishOptions = {},
): CommandResult {
  const stages = rollout ? ` Its rollout has begun: ${describeSteps(rollout.steps)}.` : '';
  return { data: { version }, text: `This is version ${version}.${stages}` };
}

export function jsonOf(value: unknown): string {
  return value === undefined ? 'no document' : jsonLines(value).join('\n');
}
