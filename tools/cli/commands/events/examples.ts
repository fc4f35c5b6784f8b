import { formatExamples } from '../../parsing/format-examples.ts';

const QUEUE = 'https://sqs.eu-west-1.amazonaws.com/123456789012/failures';

export const EXAMPLES = {
  events: formatExamples({
    'Send the dropped events again': `events resend ${QUEUE}`,
  }),
  resend: formatExamples({
    'Send the dropped events again': `events resend ${QUEUE}`,
    'Send them to a bus that has replaced theirs': `events resend ${QUEUE} --bus shop`,
  }),
} as const;
