import { createRequire } from 'node:module';
import { eventPattern, type PatternOptions } from '../../../functions/index.ts';

interface EventBridge {
  matchesPattern(pattern: object, event: object): boolean;
}

const { matchesPattern } = createRequire(import.meta.url)(
  '@coorpacademy/serverless-offline-eventbridge/src/eventbridge.js',
) as EventBridge;

/** Matches an event with a pattern, using an independent implementation. */
export const matchesRule = matchesPattern;

/** Pattern of a rule in CloudFormation's format. */
export function ruleFor(options?: PatternOptions): object {
  const { detailType, ...rest } = eventPattern(options);
  return { ...rest, ...(detailType && { 'detail-type': detailType }) };
}
