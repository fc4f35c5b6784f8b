import { formatExamples } from '../../parsing/format-examples.ts';

export const EXAMPLES = {
  dev: formatExamples({
    'Start everything on this machine': 'dev',
    'Add your own tables, and a function for change events':
      'dev --tables tables.yaml --handler src/on-change.ts',
    'Pass the messages of an outbox to your function': 'dev --outbox emails=src/mailer.ts',
  }),
  console: formatExamples({
    'Look without changing anything': 'console',
    'Allow changes in one namespace': 'console --namespace staging --write',
  }),
} as const;
