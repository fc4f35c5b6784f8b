import { formatExamples } from '../../parsing/format-examples.ts';

export const EXAMPLES = {
  ls: formatExamples({
    'List everything that is held': 'ls',
    'Follow all locks': 'ls lock --watch',
    'Find the payments that have died or failed': 'ls once --unfinished --prefix payment/',
  }),
  show: formatExamples({
    'Show the holder of a lock, its id, and who is waiting': 'show lock deploy',
    'Find out what has happened under a key': 'show once payment/7',
    'Find an HTTP request by its Idempotency-Key': 'show once 8e03978e --caller user-7',
    'Show what one key of a rate limit has left': 'show rate-limit uploads user-7',
  }),
} as const;
