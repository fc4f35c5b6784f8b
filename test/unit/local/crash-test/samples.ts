import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { build } from 'esbuild';
import { makeProject } from '../../../support/system/project-folder.ts';
import { startRig } from './rig.ts';

interface Effects {
  readonly results: unknown[];
  /** Calls to the outside service with different keys. */
  readonly calls: number;
  readonly get: Awaited<ReturnType<typeof startRig>>['get'];
}

interface Sample {
  readonly fault: string;
  readonly handler: keyof typeof import('./sample-handlers.ts');
  readonly events?: readonly string[];
  isRight(effects: Effects): unknown;
}

export const SAMPLES: readonly Sample[] = [
  {
    fault: 'overlap',
    handler: 'readPair',
    events: ['read', 'write'],
    isRight: ({ results }) => results[0],
  },
  { fault: 'duplicate', handler: 'mailAtMostOnce', isRight: ({ calls }) => calls <= 1 },
  { fault: 'kill-after', handler: 'mailAtLeastOnce', isRight: ({ calls }) => calls === 1 },
  { fault: 'kill-before', handler: 'charge', isRight: ({ calls }) => calls === 1 },
  { fault: 'lose-answer', handler: 'count', isRight: async ({ get }) => (await get('a'))?.n === 1 },
  { fault: 'error', handler: 'store', isRight: ({ get }) => get('a') },
  { fault: 'throttle', handler: 'storeInTransaction', isRight: ({ get }) => get('a') },
  {
    fault: 'late-write',
    handler: 'joinTeam',
    events: ['a', 'b'],
    isRight: async ({ get }) => Object.keys((await get('team'))?.members).length === 2,
  },
];

let bundled: string | undefined;

async function bundleHandlers(): Promise<string> {
  const { outputFiles } = await build({
    entryPoints: ['test/unit/local/crash-test/sample-handlers.ts'],
    ...{ bundle: true, minify: true, write: false },
    platform: 'node',
    mainFields: ['module', 'main'],
  });
  return outputFiles[0]?.text ?? '';
}

/** Saves the bundle of the samples, and returns its path. */
export async function saveSamples(): Promise<string> {
  bundled ??= await bundleHandlers();
  return join(makeProject({ 'handlers.cjs': bundled }), 'handlers.cjs');
}

/** Runs a crash test of a sample, with the real SDK and the library in its bundle. */
export async function crashSample(
  { handler, events = ['a'], isRight }: Sample,
  { faults, isCorrect }: { faults: string[]; isCorrect: boolean },
) {
  const file = await saveSamples();
  const CALLS = join(dirname(file), 'calls');
  const { stack, get } = await startRig();
  return stack.crashTest(file, {
    ...{ handler, events, faults },
    env: { CALLS, CORRECT: `${isCorrect}` },
    setup: () => writeFileSync(CALLS, ''),
    async check(results) {
      const calls = new Set(readFileSync(CALLS, 'utf8').match(/.+/g)).size;
      return Boolean(await isRight({ results, calls, get }));
    },
  });
}
