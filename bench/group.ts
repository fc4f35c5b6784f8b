/**
 * Measures what a group costs, how fast all watchers learn of a death, how large groups can be,
 * how many requests a broken server gets, and when retries help:
 *
 *   npm run bench -- group                  all sections
 *   npm run bench -- group detection        one of them
 *   npm run bench -- group --quick          takes seconds, to check that everything works
 *   npm run bench -- group --output FILE    also writes JSON to a file
 *
 * Exits with 1 if a target is missed. A quick run says which ones it can't judge.
 */
import { runBenchmark } from './common/run-benchmark.ts';
import { brokenServers } from './group/broken-servers.ts';
import { cost } from './group/cost.ts';
import { detection, runMember } from './group/detection.ts';
import { firstView } from './group/first-view.ts';
import { picks } from './group/picks.ts';
import { retries } from './group/retries.ts';
import { sizes } from './group/sizes.ts';

const [, , role, work] = process.argv;
if (role === '--worker') await runMember(JSON.parse(work ?? '{}'));
else
  await runBenchmark('group', [cost, detection, sizes, picks, firstView, brokenServers, retries]);
