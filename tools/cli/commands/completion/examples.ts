import { formatExamples } from '../../parsing/format-examples.ts';

export const EXAMPLES = {
  completion: formatExamples({
    'Print the script to append to ~/.bashrc': 'completion bash',
  }),
} as const;
