import { join } from 'node:path';
import { build } from 'esbuild';
import { runOrThrow } from '../../test/support/processes.ts';
import { buildRelease, LATEST_RELEASE } from '../../test/support/releases.ts';
import { WIRE_ENGINES, withEngine } from '../common/engines.ts';
import { atMost, type Figure, type Section } from '../common/report.ts';
import { median, middleHalf } from '../common/statistics.ts';

export const start: Section = {
  name: 'start',
  async run(scale) {
    const file = await bundle('first-lock', './lib/index.ts');
    const [ours, bySdk]: [number[], number[]] = [[], []];
    for (const engine of WIRE_ENGINES.slice(0, 1)) {
      await withEngine(engine, async ({ port }) => {
        for (let run = 0; run < (scale === 'quick' ? 1 : 15); run += 1) {
          ours.push(await processorMsOf(file, { PORT: `${port}` }));
          bySdk.push(await processorMsOf(file, { PORT: `${port}`, WITH_SDK: '1' }));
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
        { name: 'processor time', value, unit: 'times', spread, target: atMost(value, 0.5) },
        { name: 'at 256 MB', value: smallMs, unit: 'ms' },
      ],
    };
  },
};

/** The ways to begin an invocation, and the environment that makes the program choose each. */
const WAYS = { beginInvocation: {}, handler: { WRAPPED: '1' } };

export const previous: Section = {
  name: 'previous',
  async run(scale) {
    const release = join(buildRelease(LATEST_RELEASE), 'dist/lib/index.mjs');
    const currentFile = await bundle('first-lock', './lib/index.ts');
    const baseFile = await bundle('first-lock-previous', release);
    const pairs = Object.entries(WAYS).map(([name, settings]) => ({
      name,
      base: variant(baseFile, settings),
      current: variant(currentFile, settings),
    }));
    const order = pairs.flatMap(({ base, current }) => [base, current]);
    for (const engine of WIRE_ENGINES.slice(0, 1)) {
      await withEngine(engine, async ({ port }) => {
        for (let round = 0; round < (scale === 'quick' ? 1 : 60); round += 1) {
          for (const { file, settings, timesMs } of order) {
            timesMs.push(await processorMsOf(file, { ...settings, PORT: `${port}` }));
          }
          order.push(...order.splice(0, 1));
        }
      });
    }
    const figures = pairs.flatMap(({ name, base, current }): Figure[] => {
      const ratios = current.timesMs.map((ms, round) => ms / (base.timesMs[round] ?? 0));
      const value = median(ratios);
      const spread = middleHalf(ratios, 2);
      return [
        { name: `${name}: ${LATEST_RELEASE}`, value: median(base.timesMs), unit: 'ms' },
        { name: `${name}: this release`, value, unit: 'times', spread },
      ];
    });
    return {
      title: `The first lock of a cold function, beside ${LATEST_RELEASE}`,
      method:
        'processor time from the start of the process, of the same program bundled with each ' +
        'release, without TLS; median of the ratios within each round, in rotating order',
      figures,
    };
  },
};

function variant(file: string, settings: Readonly<Record<string, string>>) {
  return { file, settings, timesMs: [] as number[] };
}

/** Bundles the program with the given library, and without the SDK, which Lambda's runtime has. */
async function bundle(name: string, library: string): Promise<string> {
  const outfile = `.build/bench/request/${name}.mjs`;
  await build({
    entryPoints: ['bench/request/first-lock.ts'],
    outfile,
    bundle: true,
    minify: true,
    platform: 'node',
    format: 'esm',
    external: ['@aws-sdk/*'],
    alias: { holdfast: library },
  });
  return outfile;
}

/** Share of a core that Lambda gives to a function with 256 MB. */
const SMALL_FUNCTION = 256 / 1_769;

async function processorMsOf(file: string, settings: Readonly<Record<string, string>>) {
  const env = {
    AWS_LAMBDA_FUNCTION_NAME: 'first-lock',
    AWS_REGION: 'eu-west-1',
    AWS_ACCESS_KEY_ID: 'bench',
    AWS_SECRET_ACCESS_KEY: 'bench',
    AWS_SESSION_TOKEN: 'bench',
    ...settings,
  };
  const { stdout } = await runOrThrow(process.execPath, [file], { env });
  return Number(stdout);
}
