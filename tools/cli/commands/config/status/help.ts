/** Explains the output of `config status`, and the waits of all commands that publish. */
export const STATUS_HELP = `
This command checks the newest version whose rollout wasn't aborted, or the one
in --version. On a command that publishes, --wait checks that command's version.

Each process that reports has one of four states:
  applied      uses the version, or a later one that keeps its change
  rejected     has a schema that rejects the version
  idle         is a Lambda function that will read the table at its next call
  behind       may still use another version

The outcome decides the exit code:
  undone       1: a deletion or an abort has undone the version, or a rollback
               or another later version has overwritten its change
  rejected     1: any process rejects the version
  confirmed    0: at least one process uses the version, none is behind, and its
               rollout, if any, is at 100%
  unconfirmed  3: in all other cases, also if the reports can't be read

A wait ends after --timeout, which is 60 seconds by default, plus the steps of
--rollout. If no process reports, or all are idle, the wait ends early, unless
you pass --timeout or --at-least.

--json prints one object with version, outcome, applied, total, and all readers.

Wait for a number of readers:

With --at-least 40, a version that nobody rejects is confirmed if 40 processes
use it, even if others are behind, or its rollout is below 100%. Once enough
processes use the version, the command gives the others time to reject it, but
never past --timeout. A server gets 15 seconds from the publication. A function
gets the time of its cache, unless that is longer than 15 minutes.

If a process is killed, its rejection fails every check of that version for up
to 15 minutes. To ask only the live processes, publish the same values again
with --at-least. A Lambda function that nobody calls can't reject the new
version, so deploy its corrected schema first.

Idle functions:

A wait from the command line lists a Lambda function as idle, and doesn't wait
for it, once the function's cache has expired. The cache lasts for the longest
pollMs or maxAgeMs that the function has used. An idle function hasn't confirmed
anything, and doesn't count toward --at-least. No function counts as idle during
a rollout, or if it caches the document for more than 15 minutes.

Call get() or valueFor() in every invocation. A function that calls it once and
keeps the value counts as idle too, but never gets the change.`;
