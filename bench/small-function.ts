/**
 * Gives a cold function a batch of parallel calls, beside the AWS SDK. The function is a real
 * process with a share of a core, and the table is behind TLS. Needs Linux and `openssl`.
 *
 *   npm run bench -- small-function           all sections
 *   npm run bench -- small-function batches   one of them: batches, no-wait, whole-core, sdk or limit
 *   npm run bench -- small-function --quick   takes a minute, to check that everything works
 */
import { buildThisRelease, bundleFunction, SMALL_FUNCTION } from './common/functions.ts';
import { atMost, exactly, type Figure, type Section, timed } from './common/report.ts';
import { runBenchmark } from './common/run-benchmark.ts';
import { median, range } from './common/statistics.ts';
import type { Batch } from './small-function/batch.ts';
import { type Invocation, invokeCold } from './small-function/cold-function.ts';

const KINDS = ['lock', 'once', 'claim', 'tryTake', 'transaction'] as const;
/** For the other kinds, `timeoutMs` bounds the whole call. */
const WAITING_KINDS = ['lock', 'once', 'take'] as const;
const METHOD =
  'each batch in a new process, which is initialized at full speed, and then paused whenever it ' +
  'has used more than its share of a core; calls for different keys in one Promise.all';

let bundles: Promise<Record<'ours' | 'sdk', string>> | undefined;

async function bundleAll(): NonNullable<typeof bundles> {
  const folder = await buildThisRelease();
  return {
    ours: await bundleFunction('bench/small-function/batch.ts', folder),
    sdk: await bundleFunction('bench/small-function/sdk-batch.ts', folder),
  };
}

interface Trial extends Partial<Omit<Batch, 'keys'>> {
  readonly kind: Batch['kind'];
  readonly size: number;
  readonly share?: number;
}

async function invoke(which: 'ours' | 'sdk', trial: Trial): Promise<Invocation> {
  const { size, share = SMALL_FUNCTION, ...batch } = trial;
  const keys = Array.from({ length: size }, (_, index) => `key-${index}`);
  bundles ??= bundleAll();
  return invokeCold((await bundles)[which], { isLocked: true, keys, ...batch }, share);
}

function failuresOf(name: string, { failed, isLockLost, wallMs }: Invocation): Figure {
  const lock = isLockLost ? ', and the lock is lost' : '';
  return { name, value: failed, unit: `fail in ${(wallMs / 1_000).toFixed(1)} s${lock}` };
}

/** Runs a batch that must serve every call, and keep the lock. */
async function check(trial: Trial): Promise<{ ours: Invocation; figure: Figure }> {
  const name = `${trial.size} × ${trial.kind}${trial.isLocked === false ? ', no lock' : ''}`;
  const ours = await invoke('ours', trial);
  const target = timed(exactly(ours.failed + Number(ours.isLockLost), 0));
  return { ours, figure: { ...failuresOf(name, ours), target } };
}

const batches: Section = {
  name: 'batches',
  async run(scale) {
    const figures: Figure[] = [];
    for (const size of scale === 'quick' ? [3] : [10, 50, 300]) {
      for (const kind of KINDS) figures.push((await check({ kind, size })).figure);
    }
    return { title: 'Cold batches under a lock, with 256 MB', method: METHOD, figures };
  },
};

const noWait: Section = {
  name: 'no-wait',
  async run(scale) {
    const figures: Figure[] = [];
    for (const size of scale === 'quick' ? [3] : [10, 50]) {
      for (const kind of WAITING_KINDS) {
        for (const isLocked of scale === 'quick' ? [false] : [true, false]) {
          figures.push((await check({ kind, size, timeoutMs: 0, isLocked })).figure);
        }
      }
    }
    return { title: 'Cold batches with timeoutMs: 0, with 256 MB', method: METHOD, figures };
  },
};

const wholeCore: Section = {
  name: 'whole-core',
  async run(scale) {
    const size = scale === 'quick' ? 30 : 3_000;
    const figures: Figure[] = [];
    for (const kind of scale === 'quick' ? KINDS.slice(0, 1) : KINDS) {
      const tenth = await invoke('ours', { kind, size: size / 10, share: 1 });
      const whole = await check({ kind, size, share: 1 });
      const value = whole.ours.processorMs / tenth.processorMs;
      const name = `${size} × ${kind}: processor time over that of ${size / 10}`;
      const target = timed(atMost(value, 12));
      figures.push(whole.figure, { name, value, unit: 'times', target });
    }
    return { title: 'Cold batches under a lock, with a whole core', method: METHOD, figures };
  },
};

const sdk: Section = {
  name: 'sdk',
  async run(scale) {
    const trial = { kind: 'lock', size: scale === 'quick' ? 3 : 300 } as const;
    const ratios: number[] = [];
    let failed = 0;
    while (ratios.length < (scale === 'quick' ? 1 : 5)) {
      const [ours, theirs] = [await invoke('ours', trial), await invoke('sdk', trial)];
      ratios.push(ours.wallMs / theirs.wallMs);
      failed += ours.failed + theirs.failed;
    }
    const [value, spread] = [median(ratios), range(ratios, 2)];
    return {
      title: `${trial.size} locks over as many pairs of writes through the SDK, with 256 MB`,
      method: `${METHOD}; in turns, median of the ratios`,
      figures: [
        { name: 'time', value, unit: 'times', spread, target: timed(atMost(value, 1)) },
        { name: 'calls of both', value: failed, unit: 'fail', target: exactly(failed, 0) },
      ],
    };
  },
};

const limit: Section = {
  name: 'limit',
  async run(scale) {
    const size = scale === 'quick' ? 3 : 1_000;
    const figures: Figure[] = [];
    for (const kind of scale === 'quick' ? KINDS.slice(0, 1) : KINDS) {
      figures.push(failuresOf(`${size} × ${kind}`, await invoke('ours', { kind, size })));
    }
    return { title: 'Larger batches under a lock, with 256 MB', method: METHOD, figures };
  },
};

await runBenchmark('small-function', [batches, noWait, wholeCore, sdk, limit]);
