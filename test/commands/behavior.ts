/** The flags of the checks in `test/behavior`. */
import { availableParallelism } from 'node:os';
import { Command } from '@commander-js/extra-typings';
import { check } from './check.ts';
import {
  alias,
  count,
  eachSeed,
  flag,
  only,
  pattern,
  processes,
  rangeOf,
  release,
  repeatable,
  seeds,
} from './options.ts';

const onRelease = () => flag('--release <release>', 'sweeps this release instead', release);

export function sweep() {
  const command = new Command()
    .description('gives each request of each call each fault')
    .addOption(only('the calls and scenes that match this regular expression', pattern))
    .addOption(onRelease())
    .addOption(alias('--calls <pattern>', 'only', pattern));
  return check('test/behavior/sweep/command.ts', command, (flags) => ({
    calls: flags.only ?? flags.calls,
    release: flags.release,
  }));
}

export function sweepOfStack() {
  const command = new Command()
    .description("gives each request of the stack's functions each fault, and a kill")
    .addOption(only('the scenarios that match this regular expression', pattern))
    .addOption(flag('--title <pattern>', 'the runs whose title matches this one', pattern))
    .addOption(onRelease())
    .addOption(alias('--scenarios <pattern>', 'only', pattern))
    .addOption(alias('--runs <pattern>', 'title', pattern));
  return check('test/behavior/stack-sweep/command.ts', command, (flags) => ({
    scenarios: flags.only ?? flags.scenarios ?? /./,
    titles: flags.title ?? flags.runs ?? /./,
    release: flags.release,
  }));
}

export function compare() {
  const command = new Command()
    .description('fails if the working tree behaves differently than a commit')
    .argument('[commit]', 'the earlier version, such as main', 'HEAD')
    .argument('[scenario...]', 'repeats a scenario that a run has printed, such as once/1/17')
    .addOption(repeatable('--only <part>', 'programs, with commas. An unknown name lists all'))
    .addOption(seeds('the seeds that draw the scenarios (1)'))
    .addOption(count('scenarios of each seed (ten for each program)'))
    .addOption(processes());
  return check('test/behavior/compare/command.ts', command, (flags, [commit, scenarios]) => ({
    commit,
    scenarios,
    programs: flags.only?.join(',').split(','),
    seeds: flags.seeds ? Array.from(eachSeed(rangeOf(flags.seeds, 1)), String) : ['1'],
    count: flags.count,
    processes: flags.processes ?? availableParallelism(),
  }));
}
