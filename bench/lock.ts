/**
 * Measures what a lock costs in requests, units and time:
 *
 *   npm run bench -- lock                    all sections
 *   npm run bench -- lock contention burst   some of them
 *   npm run bench -- lock --quick            takes seconds, to check that everything works
 *   npm run bench -- lock --json             prints JSON
 *   npm run bench -- lock --output FILE      also writes JSON to a file
 *
 * The sections `zookeeper` and `fifty` need the Debian package `zookeeper`.
 * Exits with 1 if a target is missed. A quick run says which ones it can't judge.
 */
import { atFullSize } from './common/report.ts';
import { runBenchmark } from './common/run-benchmark.ts';
import { burst } from './lock/burst.ts';
import { contention } from './lock/contention.ts';
import { deadHolder } from './lock/dead-holder.ts';
import { failover } from './lock/failover.ts';
import { idle } from './lock/idle.ts';
import { inTurn } from './lock/in-turn.ts';
import { uncontended } from './lock/uncontended.ts';
import { fifty, zookeeper } from './lock/zookeeper.ts';

await runBenchmark('lock', [
  uncontended,
  inTurn,
  deadHolder,
  atFullSize(contention),
  zookeeper,
  fifty,
  atFullSize(burst),
  atFullSize(failover),
  idle,
]);
