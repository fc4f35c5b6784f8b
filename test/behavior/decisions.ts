/**
 * Why the record differs from that of the latest release. `npm run record -- <release>` prints the
 * rows. When a release is added to `test/support/releases.ts`, this list is emptied.
 */
import type { Decision } from './review.ts';

/** The calls of the contract's matrix. The names of programs have a colon. */
const MATRIX = /^[^:]+$/;

export const DECISIONS: readonly Decision[] = [
  {
    calls: /: leaves a call of/,
    situations: /^free/,
    rows: 60,
    upgrade: 'Await all work that needs a lock',
  },
  {
    calls: /: throws beside a call of/,
    situations: /^free/,
    rows: 60,
    upgrade: 'When the function throws, the call rejects at once',
  },
  {
    calls: /^once: works for/,
    situations: /handler/,
    rows: 3,
    changelog:
      '`once` needs no second read for a result that it has recorded after losing its lock',
  },
  {
    calls: MATRIX,
    situations: /timeoutMs|signal/,
    rows: 201,
    upgrade: 'end the calls that refused or ignored them',
  },
  {
    calls: MATRIX,
    situations: /close\(\)$/,
    rows: 46,
    upgrade: 'A call that `close()` interrupts',
  },
  {
    calls: MATRIX,
    situations: /lambda handler (returns|throws)$/,
    rows: 194,
    upgrade: "Catch the errors of calls that a Lambda handler doesn't await",
  },
  {
    calls: MATRIX,
    situations: /managed handler (returns|throws)$/,
    rows: 101,
    upgrade: 'Other calls that a handler leaves on Managed Instances',
  },
  {
    calls: MATRIX,
    situations: /handler times out$/,
    rows: 120,
    upgrade: 'A call that meets an outage near the deadline',
  },
  {
    calls: /\.(observe|watch|atLeast)$/,
    situations: /^silent from the start$/,
    rows: 4,
    upgrade: 'wait for the end of an outage at the start',
  },
  {
    calls: /^Group\.(view|follow|watch|atLeast)$/,
    situations: /^free(, (lambda|managed) handler awaits)?$/,
    rows: 6,
    upgrade: 'sweeps only if it finds something to remove',
  },
];
