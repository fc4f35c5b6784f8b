import { formatExamples } from '../../parsing/format-examples.ts';

export const EXAMPLES = {
  forget: formatExamples({
    'Erase a run that has died or failed, when no retry can arrive':
      'forget once payment/7 --unfinished',
  }),
} as const;
