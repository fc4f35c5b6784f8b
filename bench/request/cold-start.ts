import { randomUUID } from 'node:crypto';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { Holdfast } from '../../lib/api/holdfast.ts';
import { buildRelease, LATEST_RELEASE } from '../../test/support/git/releases.ts';
import { TABLE, WIRE_ENGINES, withEngine } from '../common/engines.ts';
import {
  buildThisRelease,
  bundleFunction,
  runAsFunction,
  SMALL_FUNCTION,
} from '../common/functions.ts';
import { atMost, type Figure, type Section, timed } from '../common/report.ts';
import { median, middleHalf, range } from '../common/statistics.ts';

const OUTPUT = '.build/bench/request';

export const start: Section = {
  name: 'start',
  async run(scale) {
    const file = await bundleFirstLock();
    const [ours, bySdk]: [number[], number[]] = [[], []];
    for (const engine of WIRE_ENGINES.slice(0, 1)) {
      await withEngine(engine, async ({ port }) => {
        for (let run = 0; run < (scale === 'quick' ? 1 : 15); run += 1) {
          ours.push(await figureOf([file], { PORT: `${port}` }));
          bySdk.push(await figureOf([file], { PORT: `${port}`, WITH_SDK: '1' }));
        }
      });
    }
    const ratios = ours.map((ms, at) => ms / (bySdk[at] ?? 0));
    const smallMs = median(ours) / SMALL_FUNCTION;
    const [value, spread] = [median(ratios), middleHalf(ratios, 2)];
    return {
      title: 'A first lock in a Lambda function, from the start of the process',
      method:
        'processor time of a bundled program with the environment of a function, without TLS, ' +
        'beside the same with the SDK; 256 MB come with a seventh of a core',
      figures: [
        {
          name: 'processor time',
          value,
          unit: 'times',
          spread,
          target: timed(atMost(value, 0.65)),
        },
        { name: 'at 256 MB', value: smallMs, unit: 'ms' },
      ],
    };
  },
};

/** The files in `functions/`, and how far each is measured. */
const FUNCTIONS = { lock: 'to its first lock', typical: 'to its first result' };
/** Node loads more of its own modules for an `import` than for a `require`, so both are measured. */
const FORMATS = [
  ['cjs', 'CommonJS'],
  ['esm', 'an ES module'],
] as const;
const BUNDLES = Object.entries(FUNCTIONS).flatMap(([file, end]) =>
  FORMATS.map(([format, title]) => ({
    name: `${file} as ${title}`,
    source: `bench/request/functions/${file}.ts`,
    format,
    end,
  })),
);

export const previous: Section = {
  name: 'previous',
  async run(scale) {
    const packages = [buildRelease(LATEST_RELEASE), await buildThisRelease()];
    const figures: Figure[] = [];
    for (const engine of WIRE_ENGINES.slice(0, 1)) {
      await withEngine(engine, async ({ port, client }) => {
        await using creator = new Holdfast({ table: 'accounts', clientConfig: client });
        await creator.createTable();
        for (const { name, source, format, end } of BUNDLES) {
          const files = await Promise.all(
            packages.map((each) => bundleFunction(source, each, format)),
          );
          const [baseMs = [], ourMs = []] = await sample(files, port, scale === 'quick' ? 1 : 60);
          const [baseKb = 0, ourKb = 0] = files.map((file) =>
            Math.round(statSync(file).size / 1e3),
          );
          const ratios = ourMs.map((ms, round) => ms / (baseMs[round] ?? 0));
          const [value, spread] = [median(ratios), middleHalf(ratios, 2)];
          const target = timed(atMost(value, 1.05));
          figures.push(
            { name: `${name}, ${end}: ${LATEST_RELEASE}`, value: median(baseMs), unit: 'ms' },
            { name: `${name}, ${end}: this release`, value, unit: 'times', spread, target },
            { name: `${name}, bundle: ${LATEST_RELEASE}`, value: baseKb, unit: 'KB' },
            { name: `${name}, bundle: this release`, value: ourKb, unit: 'KB' },
          );
        }
      });
    }
    return {
      title: `A cold function, beside ${LATEST_RELEASE}`,
      method:
        "processor time from the load of a bundle, without a TLS handshake: the README's function, " +
        'and a typical one with a rate limit, configuration, once and a transaction; median of the ' +
        'ratios within each round, in rotating order',
      figures,
    };
  },
};

const WARM_FUNCTIONS = {
  'a free lock': 'bench/request/functions/lock.ts',
  'a first once': 'bench/request/functions/once.ts',
};

export const warm: Section = {
  name: 'warm',
  async run(scale) {
    const packages = [buildRelease(LATEST_RELEASE), await buildThisRelease()];
    const figures: Figure[] = [];
    for (const [name, source] of Object.entries(WARM_FUNCTIONS)) {
      const files = await Promise.all(packages.map((each) => bundleFunction(source, each)));
      const rounds = scale === 'quick' ? '3' : '300';
      const command = ['bench/request/warm-invocations.cjs', rounds, ...files];
      const ratios: number[] = [];
      for (const engine of WIRE_ENGINES.slice(0, 1)) {
        await withEngine(engine, async ({ port }) => {
          while (ratios.length < (scale === 'quick' ? 1 : 3)) {
            ratios.push(await figureOf(command, { PORT: `${port}`, HOLDFAST_TABLE: TABLE }));
          }
        });
      }
      const [value, spread] = [median(ratios), range(ratios, 3)];
      const target = timed(atMost(value, 1.02));
      figures.push({ name: `${name}: processor time`, value, unit: 'times', spread, target });
    }
    return {
      title: `A warm function, beside ${LATEST_RELEASE}`,
      method: 'a bundled function without TLS, ten invocations in turns, median of the ratios',
      figures,
    };
  },
};

/** Returns the processor times of the first invocations of each bundle, taken in turns. */
async function sample(files: readonly string[], port: number, rounds: number) {
  const series = files.map((file) => ({ file, timesMs: [] as number[] }));
  const order = [...series];
  const settings = { PORT: `${port}`, HOLDFAST_TABLE: TABLE };
  for (let round = 0; round < rounds; round += 1) {
    for (const { file, timesMs } of order) {
      const command = ['bench/request/first-invocation.cjs', file, randomUUID()];
      timesMs.push(await figureOf(command, settings));
    }
    order.push(...order.splice(0, 1));
  }
  return series.map(({ timesMs }) => timesMs);
}

/** Bundles the program without the SDK, which Lambda's runtime has. */
async function bundleFirstLock(): Promise<string> {
  const outfile = join(OUTPUT, 'first-lock.mjs');
  await build({
    entryPoints: ['bench/request/first-lock.ts'],
    outfile,
    bundle: true,
    minify: true,
    platform: 'node',
    format: 'esm',
    external: ['@aws-sdk/*'],
    alias: { holdfast: './lib/index.ts' },
  });
  return outfile;
}

/** Returns the number that a program prints. */
async function figureOf(command: readonly string[], settings: Readonly<Record<string, string>>) {
  return Number(await runAsFunction(command, settings));
}
