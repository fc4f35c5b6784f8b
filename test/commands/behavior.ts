/** The flags of the checks in `test/behavior`. */
import { availableParallelism } from 'node:os';
import { Command } from '@commander-js/extra-typings';
import type { Built } from '../behavior/intended/baseline.ts';
import { LATEST_RELEASE, RELEASES } from '../support/git/releases.ts';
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
  text,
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

function built(name: string, given: string): Built {
  if (['baseline', ...RELEASES].includes(given) || /^@./.test(given)) return given as Built;
  const kinds = `baseline, a commit such as @1a2b3c4d, or a release up to ${LATEST_RELEASE}`;
  throw new RangeError(`${name} takes ${kinds}, not '${given}'.`);
}

export function compare() {
  const builtOrToday = (name: string, given: string): Built | 'today' =>
    given === 'today' ? given : built(name, given);
  const command = new Command()
    .description('fails if two versions behave differently in a scenario')
    .argument('[scenario...]', 'repeats a scenario that a run has printed, such as once/1/17')
    .addOption(repeatable('--only <part>', 'programs, with commas. An unknown name lists all'))
    .addOption(seeds('the seeds that draw the scenarios (1)'))
    .addOption(count('scenarios of each seed (as many as in the sample of every build)'))
    .addOption(flag('--from <version>', 'the earlier version (baseline)', built))
    .addOption(flag('--to <version>', 'the later version (today)', builtOrToday))
    .option(
      '--weigh',
      'fails only where users are worse off, by default than on the latest release',
    )
    .addOption(processes())
    .addOption(alias('--programs <names>', 'only', text))
    .addOption(alias('--seed <seed>', 'seeds', text))
    .addHelpText(
      'after',
      `
A version is a release, a commit such as @1a2b3c4d, baseline (the last intended
change), or today (the working tree). Without --from and --to, the check shows
that only the intended changes have changed behavior since the latest release.`,
    );
  return check('test/behavior/compare/command.ts', command, (flags, [scenarios]) => ({
    scenarios,
    programs: (flags.only?.join(',') ?? flags.programs)?.split(','),
    seeds: flags.seeds
      ? Array.from(eachSeed(rangeOf(flags.seeds, 1)), String)
      : [flags.seed ?? '1'],
    count: flags.count,
    from: flags.from ?? (flags.weigh ? LATEST_RELEASE : 'baseline'),
    to: flags.to ?? 'today',
    /** Also compares the stretches of history between the intended changes. */
    isWhole: flags.from === undefined && flags.to === undefined && !flags.weigh,
    weighs: flags.weigh === true,
    processes: flags.processes ?? availableParallelism(),
  }));
}

/** The record is what a test expects, and has no small run. So it is written without `--write`. */
export function record() {
  const command = new Command()
    .description('rewrites the record of behavior, or prints how two versions differ in it')
    .usage('[options]')
    .argument('[from]')
    .argument('[to]')
    .addOption(flag('--from <release>', 'writes nothing, and compares this release', release))
    .addOption(flag('--to <release>', 'with this one (the working tree)', release))
    .option('--write', 'rewrites test/behavior/record.txt, as a run without flags does');
  return check('test/behavior/command.ts', command, (flags, [first, second]) => {
    if (first !== undefined && (flags.from ?? flags.to) !== undefined) {
      throw new RangeError(`Name '${first}' with --from or --to.`);
    }
    const from = first === undefined ? flags.from : release('record', first);
    const to = second === undefined ? flags.to : release('record', second);
    if (from === undefined && to !== undefined) throw new RangeError('--to needs --from.');
    if (from !== undefined && flags.write) {
      throw new RangeError('--write records the working tree, so it takes no release.');
    }
    return { from, to };
  });
}
