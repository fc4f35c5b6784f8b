/** A call reads its arguments when it is made, so a loop can reuse one object for several calls. */
import { expect, test } from 'vitest';
import { expectFound } from '../mutation/control.ts';
import { loadLibrary } from '../mutation/load.ts';
import { allowWarning } from '../support/stage/warnings.ts';
import { CALLS as LISTED } from './calls.ts';
import { findLateReads } from './late-reads.ts';
import { NESTED } from './nested-subjects.ts';
import { RESTARTING } from './restart-subjects.ts';
import type { Subject } from './subject.ts';

const CALLS = { ...LISTED, ...NESTED, ...RESTARTING };

/**
 * The argument that a call must go on reading, as `docs/reference/calls.md` says. Programs change
 * it on purpose.
 */
const LIVE: Readonly<Record<string, number>> = {
  'Config.update': 2,
  config: 3,
  'Group.balancer': 1,
  'nested Election.lead': 1,
};

test.each(Object.entries(CALLS))(
  '%s reads its arguments when the manual says so',
  async (name, subject) => {
    allowWarning('HOLDFAST_RATE_LIMIT_TOO_HIGH');
    const late = await findLateReads(await loadLibrary(), name, subject);
    expect(late.filter((path) => !path.startsWith(`${LIVE[name]}.`))).toEqual([]);
    expect(late.length > 0).toBe(name in LIVE);
  },
);

test.each([
  ['snapshot-shares-inner-objects', 'nested Names.claim', '2.meta.server.ports.1.tls'],
  ['options-read-late', 'OnceControl.forget', '1.unfinished'],
] as const)('the search for late reads finds the bug %s', async (bug, name, path) => {
  expectFound(bug, await findLateReads(await loadLibrary(bug), name, CALLS[name] as Subject), path);
});
