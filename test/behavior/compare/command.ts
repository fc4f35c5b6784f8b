/** Compares releases in several processes, and fails if a scenario has become worse. */
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { quickBundle } from '../../simulation/fast-platform/quick-bundle.ts';
import type { CompareJob } from '../../simulation/long-runs/jobs.ts';
import { runJobs } from '../../simulation/long-runs/pool.ts';
import { buildRelease, RELEASES, type Release } from '../../support/releases.ts';
import type { Finding, Version } from './compare.ts';
import { describeFinding, summarize } from './report.ts';
import { PROGRAM_NAMES, programOf, scenarioIds } from './scenario.ts';

const USAGE = `npm run compare -- [--from RELEASES] [--to RELEASE] [--seed N] [--count N]
                   [--programs NAMES] [--processes N] [--verbose] [SCENARIO]...

--from       earlier releases, with commas between them (the last two)
--to         the later release (today, which is the working tree)
--seed       decides the scenarios (1)
--count      number of scenarios (500)
--programs   only some of: ${PROGRAM_NAMES.join(',')}
--processes  how many to run at once (one a core)
--verbose    also prints the differences that fail nothing
SCENARIO     repeats a scenario that a run has printed, such as once/1/17`;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    from: { type: 'string', default: RELEASES.slice(-2).join() },
    to: { type: 'string', default: 'today' },
    seed: { type: 'string', default: '1' },
    count: { type: 'string', default: '500' },
    programs: { type: 'string' },
    processes: { type: 'string', default: String(availableParallelism()) },
    verbose: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});
const from = values.from.split(',') as Release[];
const to = values.to as Version;
const releases = to === 'today' ? from : [...from, to];
const processes = Number(values.processes);
const isReplay = positionals.length > 0;
const ids = isReplay
  ? positionals
  : scenarioIds(values.seed, Number(values.count), values.programs?.split(','));
const isValid =
  releases.every((release) => RELEASES.includes(release)) &&
  processes >= 1 &&
  ids.length > 0 &&
  ids.every(programOf);

if (values.help) {
  console.log(USAGE);
} else if (isValid) {
  process.exitCode = (await compareAll()).some(({ verdict }) => verdict === 'worse') ? 1 : 0;
} else {
  console.error(USAGE);
  process.exitCode = 2;
}

async function compareAll(): Promise<Finding[]> {
  for (const release of releases) buildRelease(release);
  const findings: Finding[] = [];
  const total = { runs: 0, cpuSeconds: 0 };
  const jobs = ids.map((id): CompareJob => ({ kind: 'compare', ids: [id], from, to }));
  await runJobs(jobs, {
    program: await quickBundle('test/simulation/long-runs/serve.ts'),
    processes,
    minutesMax: Infinity,
    choose: ([first]) => first,
    onDelivery({ result, cpuSeconds }) {
      total.runs += result.runs;
      total.cpuSeconds += cpuSeconds;
      findings.push(...result.findings);
      for (const finding of result.findings) {
        if (values.verbose || isReplay || finding.verdict === 'worse')
          console.log(describeFinding(finding));
      }
    },
  });
  for (const release of from) {
    const lines = summarize(findings.filter((finding) => finding.from === release));
    console.log([`From ${release} to ${to}:`, ...lines].join('\n  '));
  }
  console.log(
    `${ids.length} scenarios, ${total.runs} runs, ${Math.round(total.cpuSeconds)} s of CPU`,
  );
  return findings;
}
