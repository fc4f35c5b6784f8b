/** Compiles the handlers of any release so that they run, unchanged, on a virtual machine's parts. */
import { resolve } from 'node:path';
import { build, type Plugin } from 'esbuild';
import type { Sender } from '../../../lib/core/table/dynamo/request.ts';
import type { Clock } from '../../../lib/core/util/clock.ts';
import type { Random } from '../../../lib/core/util/random.ts';
import { changeOf } from '../../mutation/load.ts';
import { MUTANTS, type MutantName } from '../../mutation/mutants.ts';

export type FunctionName = 'fanout' | 'sentinel' | 'rollout' | 'garbage';

/** What a program gets in place of its computer. */
export interface Machine {
  readonly clock: Clock;
  readonly random: Random;
  readonly sender: Sender;
  readonly env: Readonly<Record<string, string>>;
  require(name: string): unknown;
}

/** Starts a process with modules of its own, and returns the exports of a handler or the library. */
export type Start = (machine: Machine, program: FunctionName | 'library') => Promise<unknown>;

const ENTRY = `
  import { EnvironmentSender } from './lib/core/table/dynamo/environment.ts';
  import { systemClock } from './lib/core/util/clock.ts';
  import { systemRandom } from './lib/core/util/random.ts';
  import { realTimers } from './lib/core/util/real-timers.ts';
  for (const name in systemClock) systemClock[name] = machine.clock[name].bind(machine.clock);
  for (const name in systemRandom) systemRandom[name] = machine.random[name].bind(machine.random);
  realTimers.setImmediate = queueMicrotask;
  EnvironmentSender.by = () => machine.sender;
  Object.assign(programs, {
    fanout: () => import('./functions/fanout/handler.ts'),
    sentinel: () => import('./functions/sentinel/handler.ts'),
    rollout: () => import('./functions/rollout/handler.ts'),
    garbage: () => import('./functions/garbage/handler.ts'),
    library: async () => ({
      ...(await import('./lib/api/holdfast.ts')),
      ...(await import('./lib/config/index.ts')),
      ...(await import('./lib/group/index.ts')),
    }),
  });`;

/** @param root folder with the sources of a release */
export async function compile(root: string, bug?: MutantName): Promise<Start> {
  const { outputFiles } = await build({
    stdin: { contents: ENTRY, resolveDir: resolve(root) },
    bundle: true,
    write: false,
    format: 'esm',
    platform: 'node',
    target: 'node26',
    define: { 'process.env': 'machine.env', 'Date.now': 'wallMs' },
    plugins: [PACKAGES, ...(bug === undefined ? [] : [planting(bug)])],
    logLevel: 'error',
  });
  const run = new Function('machine', 'wallMs', 'programs', `'use strict';${outputFiles[0]?.text}`);
  return (machine, program) => {
    const programs = {} as Record<typeof program, () => Promise<unknown>>;
    run(machine, () => Math.floor(machine.clock.wallMs()), programs);
    return programs[program]();
  };
}

/** Takes every package from the machine, so that no program can reach a real network. */
const PACKAGES: Plugin = {
  name: 'packages',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^[^.]/ }, ({ path }) => ({ path, namespace: 'machine' }));
    onLoad({ filter: /./, namespace: 'machine' }, ({ path }) => ({
      contents: `module.exports = machine.require(${JSON.stringify(path)});`,
    }));
  },
};

function planting(bug: MutantName): Plugin {
  const changes = MUTANTS.filter(({ name }) => name === bug).map(changeOf);
  return {
    name: 'planted-bug',
    setup({ onLoad }) {
      for (const { path, source } of changes) {
        onLoad({ filter: new RegExp(`/${path}$`) }, () => ({ contents: source, loader: 'ts' }));
      }
    },
  };
}
