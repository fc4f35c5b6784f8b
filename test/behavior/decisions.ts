/**
 * Why the record differs from that of the latest release. `npm run record -- <release>` prints the
 * rows. When a release is added to `test/support/releases.ts`, this list is emptied.
 */
import type { Decision } from './review.ts';

const HANDLER_LEAVES_IT = /lambda handler (returns|throws)$/;

export const DECISIONS: readonly Decision[] = [
  {
    calls:
      /^endings$|^Config\.(ready|get|valueFor|diff|readers)$|\.(explain|holders|leader|remaining|waiting|resolve|list|history|status|view|read|peek)$/,
    situations: HANDLER_LEAVES_IT,
    rows: 92,
    upgrade: 'A read that a Lambda handler leaves running',
  },
  {
    calls: /^RateLimit\.(reset|pause)$/,
    situations: HANDLER_LEAVES_IT,
    rows: 8,
    upgrade: "A rate limit's `reset` and `pause`",
  },
  {
    calls: /^(Lock\.isHeld|RateLimit\.refund)$/,
    situations: /./,
    rows: 50,
    upgrade: "A lock's `isHeld` and a rate limit's `refund` are new",
  },
  {
    calls: /^Transactions\.transactAllSettled$/,
    situations: /./,
    rows: 25,
    upgrade: 'and so is `transactAllSettled`',
  },
];
