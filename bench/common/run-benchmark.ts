import { readFileSync, writeFileSync } from 'node:fs';
import { cpus, loadavg } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import {
  type Findings,
  type Scale,
  type Section,
  type Target,
  tableOf,
  verdictOf,
} from './report.ts';

/** Everything that a figure depends on besides the code. */
interface Circumstances {
  readonly date: string;
  readonly node: string;
  readonly processor: string;
  readonly cores: number;
  /** Load average at the start and at the end. */
  readonly load: readonly number[];
  readonly packages: Readonly<Record<string, string>>;
}

/** Content of the file that `--output` writes. */
export interface Report extends Circumstances {
  readonly benchmark: string;
  readonly scale: Scale;
  readonly sections: readonly Findings[];
}

const PACKAGES = ['@aws-sdk/client-dynamodb', '@dynoxide/linux-x64', 'dynalite'];

/**
 * Runs the sections named on the command line, or all, and prints the results. Calls `publish` with
 * them if everything was measured in full and written to a file.
 *
 * `--limits` runs only the sections that are marked by `atFullSize`. That run and a run with
 * `--quick` together judge every limit that does not depend on the machine. `--list` prints
 * the names of the sections instead of running them.
 */
export async function runBenchmark(
  name: string,
  sections: readonly Section[],
  publish?: (report: Report) => void,
): Promise<void> {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      quick: { type: 'boolean', default: false },
      limits: { type: 'boolean', default: false },
      list: { type: 'boolean', default: false },
      json: { type: 'boolean', default: false },
      output: { type: 'string' },
    },
  });
  const unknown = positionals.filter((each) => !sections.some((section) => section.name === each));
  if (unknown.length > 0) {
    console.error(`${name} has ${sections.map((section) => section.name).join(', ')}.`);
    process.exitCode = 2;
    return;
  }
  if (values.quick && values.limits) {
    console.error('--limits runs at full size, so it does not go with --quick.');
    process.exitCode = 2;
    return;
  }
  const chosen = sections
    .filter((section) => positionals.length === 0 || positionals.includes(section.name))
    .filter((section) => !values.limits || section.needsFullSize);
  if (values.list) {
    for (const section of chosen) console.log(section.name);
    return;
  }
  const scale: Scale = values.quick ? 'quick' : 'full';
  const loadBefore = load();
  const found: Findings[] = [];
  for (const section of chosen) {
    const findings = await measure(section, scale);
    found.push(findings);
    if (!values.json) console.log(tableOf(found.length, findings));
  }
  if (found.every(({ figures }) => figures.length === 0)) {
    console.error(`${name} has measured nothing. Check --limits, and filters such as ONLY.`);
    process.exitCode = 1;
    return;
  }
  const circumstances = describe([loadBefore, load()]);
  const report: Report = { benchmark: name, scale, ...circumstances, sections: found };
  const json = `${JSON.stringify(report, null, 2)}\n`;
  if (values.json) process.stdout.write(json);
  else console.log(summaryOf(circumstances, found));
  if (values.output !== undefined) {
    writeFileSync(values.output, json);
    if (scale === 'full' && found.length === sections.length) publish?.(report);
  }
  if (targetsOf(found).some((target) => verdictOf(target) === 'FAIL')) process.exitCode = 1;
}

/** Runs a section, and excuses the limits that a quick run can't judge. */
async function measure(section: Section, scale: Scale): Promise<Findings> {
  const findings = await section.run(scale);
  if (scale === 'full') return findings;
  const figures = findings.figures.map((figure) => {
    const { target } = figure;
    const isExcused = target && (target.isTimed || (section.needsFullSize && !target.isExact));
    return isExcused ? { ...figure, target: { ...target, isExcused } } : figure;
  });
  return { ...findings, figures };
}

function targetsOf(found: readonly Findings[]): Target[] {
  return found.flatMap(({ figures }) => figures.flatMap(({ target }) => target ?? []));
}

function describe(loads: readonly number[]): Circumstances {
  const processors = cpus();
  return {
    date: new Date().toISOString(),
    node: process.version,
    processor: processors[0]?.model ?? 'unknown',
    cores: processors.length,
    load: loads,
    packages: Object.fromEntries(PACKAGES.map((name) => [name, versionOf(name)])),
  };
}

function summaryOf({ date, node, processor, cores, load }: Circumstances, found: Findings[]) {
  const targets = targetsOf(found);
  const judged = targets.filter(({ isExcused }) => !isExcused);
  const met = judged.filter(({ isMet }) => isMet).length;
  const excused = targets.length - judged.length;
  const more = excused > 0 ? `, and ${excused} more need a full run` : '';
  return (
    `${met} of ${judged.length} targets met${more}. ${date}, Node ${node}, ` +
    `${cores} cores of ${processor}, load ${load.join(' to ')}.`
  );
}

function load(): number {
  return Math.round((loadavg()[0] ?? 0) * 10) / 10;
}

function versionOf(name: string): string {
  try {
    const path = join(process.cwd(), 'node_modules', name, 'package.json');
    return JSON.parse(readFileSync(path, 'utf8')).version;
  } catch {
    return 'not installed';
  }
}
