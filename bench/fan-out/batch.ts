import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build } from 'esbuild';
import type { fanOut } from '../../functions/fanout/fan-out.ts';
import type { StreamRecord } from '../../functions/fanout/stream-record.ts';
import { buildRelease, LATEST_RELEASE } from '../../test/support/git/releases.ts';
import {
  change,
  join as joinOf,
  publish,
  recordsOf,
  transition,
  type Written,
} from '../../test/unit/functions/fanout/records.ts';
import { atMost, type Figure, type Section, timed } from '../common/report.ts';
import { median, middleHalf } from '../common/statistics.ts';

const repeat = (count: number, writesOf: (name: string) => Written[]) =>
  recordsOf(...Array.from({ length: count }, (_, number) => writesOf(`n${number}`)).flat());
const release = (name: string) => transition('lock', name, 'released', { token: 4 });
const update = (name: string) => change(name, { version: 2 });

const BATCHES: Readonly<Record<string, readonly StreamRecord[]>> = {
  'one released lock': repeat(1, (name) => [release(name)]),
  '100 released locks': repeat(100, (name) => [release(name)]),
  '100 mixed records': repeat(25, (name) => [
    ...[publish(name, 2), release(name)],
    ...[joinOf(name), update(`other-${name}`)],
  ]),
  '50 joins, each with an update': repeat(50, (name) => [joinOf(name), update(name)]),
};
const RECORDS_PER_SAMPLE = 2_000;

export const batch: Section = {
  name: 'batch',
  async run(scale) {
    const base = await loadFanOut(buildRelease(LATEST_RELEASE), 'previous');
    const ours = await loadFanOut(process.cwd(), 'present');
    const figures: Figure[] = [];
    for (const [name, records] of Object.entries(BATCHES)) {
      const [baseMs, ratios]: [number[], number[]] = [[], []];
      for (let round = 0; round < (scale === 'quick' ? 2 : 60); round += 1) {
        const times = new Map<typeof fanOut, number>();
        for (const each of round % 2 === 0 ? [base, ours] : [ours, base]) {
          times.set(each, await processorMs(each, records));
        }
        baseMs.push(times.get(base) ?? 0);
        ratios.push((times.get(ours) ?? 0) / (times.get(base) ?? 0));
      }
      const [value, spread] = [median(ratios), middleHalf(ratios, 2)];
      const target = timed(atMost(value, 1.1));
      figures.push(
        { name: `${name}: ${LATEST_RELEASE}`, value: median(baseMs), unit: 'ms' },
        { name: `${name}: this release`, value, unit: 'times', spread, target },
      );
    }
    return {
      title: `Processor time for a batch, beside ${LATEST_RELEASE}`,
      method: 'without the requests; median of the ratios within each round, in alternating order',
      figures,
    };
  },
};

async function loadFanOut(root: string, name: string): Promise<typeof fanOut> {
  const outfile = resolve(`.build/bench/fan-out-${name}.mjs`);
  const entryPoints = [join(root, 'functions/fanout/fan-out.ts')];
  await build({ entryPoints, outfile, bundle: true, platform: 'node', format: 'esm' });
  return (await import(pathToFileURL(outfile).href)).fanOut;
}

async function processorMs(run: typeof fanOut, records: readonly StreamRecord[]): Promise<number> {
  const putEvents = async (entries: readonly unknown[]) => entries.map(() => undefined);
  const sinks = { putEvents, sendHint: async () => {}, sendStart: async () => {} };
  const options = { eventBus: 'bus', memberMetadata: false, nowMs: 0 };
  const batches = RECORDS_PER_SAMPLE / records.length;
  const before = process.cpuUsage();
  for (let count = 0; count < batches; count += 1) await run(records, sinks, options);
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1_000 / batches;
}
