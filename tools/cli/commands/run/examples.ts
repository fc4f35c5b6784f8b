import { formatExamples } from '../../parsing/format-examples.ts';

export const EXAMPLES = {
  lock: formatExamples({
    'Wait up to five minutes for the lock, then run a script':
      'lock deploy --timeout 5m -- ./deploy.sh',
    'Exit with 124 if the lock is taken': 'lock backup --try -- ./backup.sh',
    'Let three run at a time': 'lock builds -n 3 -- npm run build',
  }),
  elect: formatExamples({
    'Run a program on one machine at a time': 'elect indexer -- node indexer.js',
  }),
  semaphore: formatExamples({
    'Let five run at a time': 'semaphore resize builds 5',
  }),
  resize: formatExamples({
    'Let five run at a time': 'semaphore resize builds 5',
  }),
} as const;
