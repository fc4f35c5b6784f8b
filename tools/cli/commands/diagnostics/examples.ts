import { formatExamples } from '../../parsing/format-examples.ts';

export const EXAMPLES = {
  doctor: formatExamples({
    'Check the table and the namespace that your program uses':
      'doctor --table coordination --namespace shop',
  }),
  cost: formatExamples({
    'Estimate the monthly bill': 'cost',
  }),
  verify: formatExamples({
    'Check the table': 'verify',
    'Also check the event bus of the stack': 'verify --bus coordination-events',
  }),
} as const;
