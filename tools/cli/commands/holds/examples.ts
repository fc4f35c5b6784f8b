import { formatExamples } from '../../parsing/format-examples.ts';

export const EXAMPLES = {
  history: formatExamples({
    'Find out who has lost a lock, and why': 'history lock deploy --limit 5',
  }),
  end: formatExamples({
    'End one hold. The id, which show prints, spares the next holder':
      'end lock deploy web-1/4711/5f2e9c1ab7',
    'Free the lock at once, if you know that this holder has stopped':
      'end lock deploy web-1/4711/5f2e9c1ab7 --immediate',
    'Release the claim of an owner whose work has stopped': 'end claims jobs/acme job-7',
  }),
} as const;
