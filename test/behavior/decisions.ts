/**
 * Why the record differs from that of the latest release. `npm run record -- <release>` prints the
 * rows. When a release is added to `test/support/releases.ts`, this list is emptied.
 */
import type { Decision } from './review.ts';

export const DECISIONS: readonly Decision[] = [];
