import { formatExamples } from '../../parsing/format-examples.ts';

export const EXAMPLES = {
  reset: formatExamples({
    'Give one key its full allowance again': 'reset rate-limit uploads user-7',
  }),
} as const;
