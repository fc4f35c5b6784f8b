import { HoldfastError } from '../../../../lib/core/util/errors.ts';
import { jsonLines, printable } from '../../../admin/format/text.ts';
import type { CommandResult } from '../../terminal/result.ts';

export function missing(name: string): HoldfastError {
  return new HoldfastError('config-missing', `there is no ${title(name)}`);
}

export function title(name: string): string {
  return `document ${printable(name)}`;
}

export function published({ version }: { readonly version: number }): CommandResult {
  return { data: { version }, text: `This is version ${version}.` };
}

export function jsonOf(value: unknown): string {
  return value === undefined ? 'no document' : jsonLines(value).join('\n');
}
