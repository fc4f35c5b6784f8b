/**
 * Measures how cost and delay grow with the number of processes. It is a model: a table in memory
 * bills and throttles by DynamoDB's rules, in virtual time, so results don't depend on the machine.
 *
 *   npm run bench -- fleet-size                  all sections, each the median of five seeds
 *   npm run bench -- fleet-size standbys         some of them
 *   SEEDS=1 npm run bench -- fleet-size          with fewer seeds
 *   PUBLISH=1 npm run bench -- fleet-size        updates the costs and limits in the manual
 *   npm run bench -- fleet-size --quick          small fleets, to check that all works
 *   npm run bench -- fleet-size --output FILE    also writes JSON to a file
 *
 * Exits with 1 if a target is missed. A quick run says which ones it can't judge.
 */
import { atFullSize } from './common/report.ts';
import { runBenchmark } from './common/run-benchmark.ts';
import { bursts, overload, permits } from './fleet-size/bursts.ts';
import { calls } from './fleet-size/calls/section.ts';
import { coldConfig } from './fleet-size/cold-config.ts';
import { coldView } from './fleet-size/cold-view.ts';
import { FLEET_SECTIONS } from './fleet-size/fleet/sections.ts';
import { onceBurst, schedules } from './fleet-size/jobs.ts';
import { quotas } from './fleet-size/quotas.ts';
import { shards } from './fleet-size/shards.ts';
import { slotBursts } from './fleet-size/slots.ts';
import { standbys } from './fleet-size/standbys.ts';

// Every abort creates an error, and its stack trace would take much of the run time.
Error.stackTraceLimit = 0;

await runBenchmark('fleet-size', [
  calls,
  atFullSize(bursts),
  atFullSize(permits),
  atFullSize(overload),
  atFullSize(shards),
  slotBursts,
  atFullSize(standbys),
  atFullSize(quotas),
  onceBurst,
  atFullSize(schedules),
  coldConfig,
  coldView,
  ...FLEET_SECTIONS,
]);
