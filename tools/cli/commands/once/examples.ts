import { formatExamples } from '../../parsing/format-examples.ts';

export const EXAMPLES = {
  forget: formatExamples({
    'Erase a run that has died or failed, when no retry can arrive':
      'forget once payment/7 --unfinished',
  }),
  reset: formatExamples({
    'Give one key its full allowance again': 'reset rate-limit uploads user-7',
  }),
} as const;
