import { formatExamples } from '../../parsing/format-examples.ts';

export const EXAMPLES = {
  leader: formatExamples({
    'Show who leads': 'leader indexer',
  }),
  group: formatExamples({
    'Follow the members as they join and leave': 'group resizers --watch',
  }),
} as const;
