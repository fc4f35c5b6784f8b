import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Worker } from 'node:worker_threads';
import type { LocalStack, LocalStackOptions } from '../../lib/local/index.ts';
import { collectGarbage } from '../../test/support/garbage.ts';
import { buildRelease, LATEST_RELEASE } from '../../test/support/git/releases.ts';
import { buildThisRelease } from '../common/functions.ts';
import { atMost, exactly, type Figure, type Scale, type Section, timed } from '../common/report.ts';
import { median, range } from '../common/statistics.ts';
import { crash, prepare, startCold, WORKLOADS, type Workload } from './workloads.ts';

const COLD_STARTS = 5;
const MEGABYTE = 1_024 * 1_024;

const workloadsAt = (scale: Scale): readonly Workload[] =>
  scale === 'full' ? WORKLOADS : WORKLOADS.slice(0, 1);

/** Returns the processor time of all threads, divided by the count that `work` returns. */
async function processorMsEach(work: () => Promise<number>): Promise<number> {
  const before = process.cpuUsage();
  const count = await work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1_000 / count;
}

export const cost: Section = {
  name: 'cost',
  async run(scale) {
    await using stack = await prepare();
    const rounds = scale === 'full' ? 3 : 1;
    const figures: Figure[] = [];
    for (const workload of workloadsAt(scale)) {
      const [runsMs, ratios]: [number[], number[]] = [[], []];
      await startCold(stack, workload);
      while (ratios.length < rounds) {
        const runMs = await processorMsEach(() => crash(stack, workload));
        await stack.reset();
        const coldMs = await processorMsEach(async () => {
          for (let start = 0; start < COLD_STARTS; start += 1) await startCold(stack, workload);
          return COLD_STARTS;
        });
        runsMs.push(runMs);
        ratios.push(runMs / coldMs);
      }
      const [name, value] = [workload.handler, median(ratios)];
      const target = timed(atMost(value, 3));
      figures.push(
        { name, value: median(runsMs), unit: 'ms', spread: range(runsMs, 0) },
        { name, value, unit: 'cold starts', spread: range(ratios, 2), target },
      );
    }
    const method =
      "A whole test's processor time, divided by its runs. A cold start loads the same bundle in " +
      `a plain thread, and invokes it once. Medians of ${rounds} rounds.`;
    return { title: 'The cost of a run', method, figures };
  },
};

async function prepareBuild(folder: string, options?: LocalStackOptions): Promise<LocalStack> {
  const local = await import(pathToFileURL(join(folder, 'dist/lib/local/index.mjs')).href);
  return prepare(local.startLocalStack, options);
}

export const release: Section = {
  name: 'release',
  async run(scale) {
    // The release's reads lag only with this option.
    await using released = await prepareBuild(buildRelease(LATEST_RELEASE), { readLagMs: 60_000 });
    await using today = await prepareBuild(await buildThisRelease());
    const rounds = scale === 'full' ? 4 : 1;
    const figures: Figure[] = [];
    for (const workload of workloadsAt(scale)) {
      const [releasedMs, todayMs]: [number[], number[]] = [[], []];
      const sides = [
        { stack: released, samples: releasedMs },
        { stack: today, samples: todayMs },
      ];
      while (todayMs.length < rounds) {
        // Each side comes first in every other round, because the first one meets colder caches.
        for (const { stack, samples } of sides.reverse()) {
          const startMs = performance.now();
          await crash(stack, workload);
          samples.push(performance.now() - startMs);
        }
      }
      const ratios = todayMs.map((ms, round) => ms / (releasedMs[round] ?? 0));
      const [name, value] = [workload.handler, median(ratios)];
      const target = timed(atMost(value, 1.05));
      figures.push(
        { name: `${name}: ${LATEST_RELEASE}`, value: median(releasedMs), unit: 'ms' },
        { name: `${name}: today`, value: median(todayMs), unit: 'ms' },
        { name, value, unit: 'times as long', spread: range(ratios, 2), target },
      );
    }
    const method = `The real time of a whole test, on one bundle. Medians of ${rounds} rounds.`;
    return { title: `A test, beside ${LATEST_RELEASE}`, method, figures };
  },
};

export const memory: Section = {
  name: 'memory',
  async run(scale) {
    await using stack = await prepare();
    const [early, late, letters] =
      scale === 'full' ? [30, 300, 'abcdefghijklmnopqrst'] : [3, 9, 'a'];
    const samples: NodeJS.MemoryUsage[] = [];
    const enough = new Error('enough runs');
    let runs = 0;
    // An overlap starts a thread for each event, so its runs can't be compared with the others.
    const workload: Workload = { handler: 'byLock', events: [...letters], skip: ['overlap'] };
    await crash(stack, workload, async () => {
      runs += 1;
      if (runs > late) throw enough;
      if (runs !== early && runs !== late) return;
      await collectGarbage();
      samples.push(process.memoryUsage());
    }).catch((error: Error) => (error.cause === enough ? undefined : Promise.reject(error)));
    const figures = (['heapUsed', 'rss'] as const).flatMap((kind): Figure[] => {
      const [before = Number.NaN, after = Number.NaN] = samples.map(
        (each) => each[kind] / MEGABYTE,
      );
      const target = timed(atMost(after, Math.ceil(1.25 * before)));
      return [
        { name: `${kind} after ${early} runs`, value: before, unit: 'MB' },
        { name: `${kind} after ${late} runs`, value: after, unit: 'MB', target },
      ];
    });
    const method = `One test of byLock with ${letters.length} events, after a garbage collection.`;
    return { title: 'Memory', method, figures };
  },
};

export const falseAlarms: Section = {
  name: 'false-alarms',
  async run(scale) {
    await using stack = await prepare();
    const repetitions = scale === 'full' ? 20 : 1;
    const spin = (): Worker => new Worker('for (;;);', { eval: true });
    const busy = Array.from({ length: availableParallelism() }, spin);
    let [runs, alarms] = [0, 0];
    for (let repetition = 0; repetition < repetitions; repetition += 1) {
      for (const workload of workloadsAt(scale)) {
        try {
          runs += await crash(stack, workload);
        } catch (error) {
          console.error(error);
          alarms += 1;
        }
      }
    }
    await Promise.all(busy.map((worker) => worker.terminate()));
    return {
      title: 'False alarms on a busy machine',
      method: `${repetitions} tests of each correct handler, beside ${busy.length} endless loops.`,
      figures: [
        { name: 'runs', value: runs, unit: '' },
        { name: 'failed tests', value: alarms, unit: '', target: exactly(alarms, 0) },
      ],
    };
  },
};
