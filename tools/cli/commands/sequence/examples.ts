import { formatExamples } from '../../parsing/format-examples.ts';

export const EXAMPLES = {
  sequence: formatExamples({
    'Take a number, which uses it up': 'sequence next tickets',
  }),
  next: formatExamples({
    'Take a number, which uses it up': 'sequence next tickets',
  }),
  advance: formatExamples({
    'Go on with this number. A repeat changes nothing': 'sequence advance invoices --to 48214',
  }),
} as const;
