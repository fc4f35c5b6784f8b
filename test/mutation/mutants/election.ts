import type { Mutant } from '../mutant.ts';

export const ELECTION_MUTANTS = [
  {
    name: 'observer-goes-back',
    realBug: 'a lagging replica shows the previous leader, and followers return to it',
    file: 'lib/election/observe.ts',
    find: 'observed = await poll({ consistent: true });',
    replace: '',
  },
  {
    name: 'successor-judged-late',
    realBug: 'a paused process takes a live candidate for gone',
    file: 'lib/election/leadership.ts',
    find: 'knownAsOf(row)',
    replace: 'known',
  },
  {
    name: 'resignation-overtakes-the-callback',
    realBug: "the next leader starts during the old one's step",
    file: 'lib/election/leadership.ts',
    find: 'if (!isAtWork || ',
    replace: 'if (true || ',
  },
  {
    name: 'resignation-waits-for-itself',
    realBug: 'a leader that resigns in its callback delays its successor by ten seconds',
    file: 'lib/election/leadership.ts',
    find: ' || Callback.around<Hold>().includes(callback))',
    replace: ' || callback === undefined)',
  },
  {
    name: 'resignation-waits-for-good',
    realBug: "a watchdog can't free the election of a leader that hangs",
    file: 'lib/election/leadership.ts',
    find: 'atMostMs: runtime.closeTimeoutMs',
    replace: 'atMostMs: 3_600_000',
  },
  {
    name: 'unanswered-campaign-never-ends',
    realBug: 'a script that leads with timeoutMs hangs in an outage',
    file: 'lib/election/election.ts',
    find: 'if (timeout !== undefined) retries.abort',
    replace: 'if (timeout === error) retries.abort',
  },
] as const satisfies readonly Mutant[];
