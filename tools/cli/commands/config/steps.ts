/** The steps of a rollout, as the command line takes and shows them. */

import { InvalidArgumentError } from '@commander-js/extra-typings';
import type { RolloutStep } from '../../../../lib/config/rows.ts';
import { exactDuration } from '../../../admin/format/text.ts';
import { parseDuration } from '../../parsing/values.ts';

const STEP = /^\s*(\d+(?:\.\d+)?)%?:(.+)$/;

/** Converts `10%:5m,50%:10m`. The library checks the order and the number of the steps. */
export function parseSteps(text: string): readonly RolloutStep[] {
  // PowerShell can pass a list with commas on as one with spaces.
  return text.split(/\s*,\s*|\s+(?=[\d.]+%?:)/).map((step) => {
    const [, percent, length] = STEP.exec(step) ?? [];
    if (percent !== undefined && length !== undefined) {
      return { percent: Number(percent), forMs: Math.round(parseDuration(length)) };
    }
    throw new InvalidArgumentError('It must list shares and durations, such as 10%:5m,50%:10m.');
  });
}

export function describeSteps(steps: readonly RolloutStep[]): string {
  const parts = steps.map(({ percent, forMs }) => `${percent}% for ${exactDuration(forMs)}`);
  return [...parts, 'all readers'].join(', then ');
}
