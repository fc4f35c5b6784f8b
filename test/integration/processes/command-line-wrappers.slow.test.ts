import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import type { Plugin } from 'esbuild';
import { afterAll, beforeAll, beforeEach, describe, it, vi } from 'vitest';
import { Holdfast } from '../../../lib/index.ts';
import { type LocalTable, startLocalTable } from '../../../lib/local/index.ts';
import { bundle } from '../../../scripts/bundle.mjs';
import { listProcesses } from '../../../tools/cli/processes/process-list.ts';
import { killProcess, startProcess } from '../../support/system/processes.ts';
import { passOn, serviceError, startWireServer } from '../../support/system/wire-server.ts';
import { environmentFor } from './support/command-environment.ts';

/** Long enough to start a command on a busy machine. */
const LEASE = '12s';
const POLLING = { timeout: 60_000 };

/** Notes its id and each request to stop, and goes on until it is killed or its file is removed. */
const STEP = `const { appendFileSync, existsSync } = require('node:fs');
const note = (word) => appendFileSync('notes', word + ' ');
for (const name of ['SIGINT', 'SIGTERM']) process.on(name, note);
setInterval(() => existsSync(__filename) || process.exit(), 100);
note(process.pid);`;
/** Notes SIGTERM only if the child that cleans up isn't disturbed. */
const SHELL_STEP = `trap 'sleep 1 && printf "SIGTERM " >>notes; exit' TERM
sleep 20 & printf "$$ " >>notes; wait`;

/** Lines for bash. `true` keeps a shell from replacing itself with its last step. */
const WRAPPERS = {
  script: 'node step.cjs; true',
  pipeline: 'node step.cjs | cat',
  npm: 'exec npm run --offline --no-update-notifier step',
  xargs: 'exec xargs node <<<step.cjs',
  timeout: `exec timeout 1h sh -c 'node step.cjs; true'`,
  'script with timeout': 'timeout 1h node step.cjs; true',
  'nested timeouts': 'timeout 1h timeout 1h node step.cjs; true',
};
const UNDER_TIMEOUT = WRAPPERS['script with timeout'];
/** Ends by itself once the step is running. */
const UNTIL_STARTED = 'until [ -s notes ]; do sleep 0.1; done';
/** The kernel merges two signals that arrive together, so this script ends after the first. */
const ENDS_AFTER_SIGNAL = `trap 'until grep -q SIG notes; do sleep 0.1; done; exit' INT TERM
node step.cjs & wait`;

interface Run {
  signal(signal: NodeJS.Signals): void;
  /** Kills the step's ancestor of that many generations before. */
  killAncestor(generations: number): void;
  cutOff(): void;
  untilAsked(): Promise<unknown>;
}

const ENDS = {
  nothing: () => undefined,
  SIGTERM: (run) => run.signal('SIGTERM'),
  SIGINT: (run) => run.signal('SIGINT'),
  SIGHUP: (run) => run.signal('SIGHUP'),
  SIGKILL: (run) => run.signal('SIGKILL'),
  SIGSTOP: (run) => run.signal('SIGSTOP'),
  'an outage': (run) => run.cutOff(),
  'a killed script': (run) => run.killAncestor(2),
  'a killed guard': (run) => run.killAncestor(3),
  async 'SIGTERM and SIGKILL'(run) {
    run.signal('SIGTERM');
    await run.untilAsked();
    run.signal('SIGKILL');
  },
  async 'two requests'(run) {
    run.signal('SIGINT');
    await run.untilAsked();
    run.signal('SIGTERM');
  },
} satisfies Record<string, (run: Run) => unknown>;
type End = keyof typeof ENDS;
const COMMON_ENDS: End[] = ['SIGTERM', 'SIGKILL', 'SIGTERM and SIGKILL', 'an outage'];

/** Other machines and planted bugs: a file of `tools/cli`, a text in it, and the replacement. */
const VARIANTS = {
  'no proc': ['process-list', '/proc', '/no-such-folder'],
  'no ps': ['process-list', "'ps'", "'no-such-program'"],
  'a slow start': [
    'guard',
    'const command = spawn(',
    `(await import('node:fs')).writeFileSync('notes', process.pid + ' ');
    await sleep(systemClock, 2_000);
    const command = spawn(`,
  ],
  'slow kills': [
    'command-processes',
    "send(pid, 'SIGKILL');",
    `{
      send(pid, 'SIGKILL');
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300);
    }`,
  ],
  'timeout is unknown': ['command-processes', 'TIMEOUT.test(name)', 'false'],
  'requests are forgotten': ['command-processes', 'asked.includes(each)', 'false'],
  'the guard leaves early': ['guard', 'processes.hasMembers()', 'false'],
} as const;
type Variant = keyof typeof VARIANTS;

const STOPPED = { signals: ['SIGTERM'], outlivesLock: false };
const UNTOUCHED = { signals: [], outlivesLock: true };

const programs = new Map<string, Promise<string>>();
let local: LocalTable;
let successor: Holdfast;

beforeAll(async () => {
  local = await startLocalTable();
  successor = new Holdfast({ table: 'coordination', clientConfig: local.clientConfig });
  await successor.createTable();
});
afterAll(async () => {
  await successor.close();
  await local.stop();
});
beforeEach((context) => {
  const { status } = spawnSync('setsid', ['timeout', '60', 'ps', '-A']);
  if (status !== 0) context.skip('there is no setsid, timeout, or ps');
});

function pluginFor(name: Variant): Plugin {
  const [file, text, replacement] = VARIANTS[name];
  return {
    name,
    setup: (build) =>
      build.onLoad({ filter: new RegExp(`tools/cli/.*/${file}\\.ts$`) }, ({ path }) => {
        const source = readFileSync(path, 'utf8');
        if (!source.includes(text)) throw new Error(`${path} no longer contains ${text}`);
        return { contents: source.replaceAll(text, replacement), loader: 'ts' };
      }),
  };
}

function programFor(variant: Variant | undefined): Promise<string> {
  const output = `tools/cli/${variant ?? 'main'}.mjs`;
  const plugins = variant === undefined ? [] : [pluginFor(variant)];
  const program = programs.get(output) ?? bundle('tools/cli/main.ts', { output, plugins });
  programs.set(output, program);
  return program;
}

function createProject(): string {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-wrapper-'));
  const manifest = JSON.stringify({ scripts: { step: WRAPPERS.script } });
  const files = { 'step.cjs': STEP, 'step.sh': SHELL_STEP, 'package.json': manifest, notes: '' };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  return folder;
}

function parentOf(pid: number): number {
  const processes = listProcesses();
  const child = processes.get(pid);
  if (child !== undefined && processes.get(child.parent)?.session === child.session) {
    return child.parent;
  }
  throw new Error(`process ${pid} has no parent in the command`);
}

function killAncestor(pid: number, generations: number): void {
  if (generations === 0) process.kill(pid, 'SIGKILL');
  else killAncestor(parentOf(pid), generations - 1);
}

/** Runs a line under a lock, ends it, and looks at its step when the next process has the lock. */
async function observe(line: string, end: End, variant?: Variant) {
  const cwd = createProject();
  const name = basename(cwd);
  const notes = () => readFileSync(join(cwd, 'notes'), 'utf8').split(' ').slice(0, -1);
  let isDown = false;
  const wire = await startWireServer((request) =>
    isDown ? serviceError('ServiceUnavailable') : passOn({ client: local.clientConfig }, request),
  );
  const words = [await programFor(variant), 'lock', '--lease', LEASE, name, '--', 'bash', '-c'];
  const env = environmentFor(wire.client.endpoint);
  const holder = startProcess(process.execPath, [...words, line], { cwd, env });
  try {
    const step = Number(await vi.waitUntil(() => notes()[0], POLLING));
    await ENDS[end]({
      signal: (signal) => holder.kill(signal),
      killAncestor: (generations) => killAncestor(step, generations),
      cutOff() {
        isDown = true;
      },
      untilAsked: () => vi.waitUntil(() => notes()[1], POLLING),
    });
    await using _next = await successor.lock(name).acquire({ timeoutMs: POLLING.timeout });
    return { outlivesLock: isRunning(step), signals: notes().slice(1) };
  } finally {
    await killProcess(holder);
    await wire.close();
    rmSync(cwd, { recursive: true, force: true, maxRetries: 3 });
  }
}

/** False from the moment of SIGKILL, although a busy machine takes a while to remove a process. */
function isRunning(pid: number): boolean {
  const { stdout } = spawnSync('ps', ['-o', 'stat=', '-o', 'pending=', '-p', `${pid}`]);
  const [state = '', pending = '0'] = `${stdout}`.trim().split(/ +/);
  const isKilled = (BigInt(`0x${pending}`) & (1n << BigInt(constants.signals.SIGKILL - 1))) !== 0n;
  return /^[^ZX]/.test(state) && !isKilled;
}

describe.concurrent('a step of holdfast lock', () => {
  it.for(
    Object.entries(WRAPPERS).flatMap(([name, line]) =>
      COMMON_ENDS.map((end) => ({ name, line, end })),
    ),
  )('is asked once and killed in time: $name after $end', async ({ line, end }, { expect }) => {
    expect(await observe(line, end)).toEqual(STOPPED);
  });

  it.for(
    (['no proc', 'no ps'] as const).flatMap((variant) =>
      COMMON_ENDS.map((end) => ({ variant, end })),
    ),
  )('is found with $variant after $end', async ({ variant, end }, { expect }) => {
    expect(await observe(UNDER_TIMEOUT, end, variant)).toEqual(STOPPED);
  });

  it.for<[End, string[]]>([
    ['SIGHUP', ['SIGTERM']],
    ['SIGSTOP', []],
    ['a killed script', ['SIGTERM']],
    ['a killed guard', ['SIGTERM']],
    ['two requests', ['SIGINT', 'SIGTERM']],
  ])('ends under timeout after %s', async ([end, signals], { expect }) => {
    expect(await observe(UNDER_TIMEOUT, end)).toEqual({ signals, outlivesLock: false });
  });

  it.for(['SIGINT', 'SIGTERM'] as const)(
    'gets no second signal when its script ends after %s',
    async (end, { expect }) => {
      expect(await observe(ENDS_AFTER_SIGNAL, end)).toEqual({ ...STOPPED, signals: [end] });
    },
  );

  it('is asked once under timeout if its script passes the signal on', async ({ expect }) => {
    const line = `trap 'sleep 1; kill $!' TERM
timeout 1h sh -c 'trap : TERM; node step.cjs; true' & wait`;
    expect(await observe(line, 'SIGTERM')).toEqual(STOPPED);
  });

  // uutils' `timeout` has the kernel signal its step when it dies. `setpriv` does so for any
  // `timeout`, here with SIGINT, which nothing else sends.
  it.for(['timeout', 'timeout --foreground'])(
    'is killed before its %s, whose death would signal it again',
    async (timeout, context) => {
      const tie = 'setpriv --pdeathsig INT';
      if (spawnSync('sh', ['-c', `${tie} true`]).status !== 0) context.skip('there is no setpriv');
      const line = `${timeout} 1h ${tie} node step.cjs; true`;
      const { signals, outlivesLock } = await observe(line, 'SIGTERM', 'slow kills');
      context.expect({ signals: [...new Set(signals)], outlivesLock }).toEqual(STOPPED);
    },
  );

  it('gets a signal that has arrived while the guard was starting it', async ({ expect }) => {
    const line = 'sleep 20; printf "finished " >>notes';
    expect(await observe(line, 'SIGTERM', 'a slow start')).toEqual({ ...STOPPED, signals: [] });
  });

  it.for<[string, string, End]>([
    ['its script ends meanwhile', `trap 'sleep 0.3; exit' TERM; sh step.sh & wait`, 'SIGTERM'],
    ['it ignores SIGINT in the background', 'sh step.sh & wait', 'SIGINT'],
    ['its script leaves it behind', `sh step.sh & ${UNTIL_STARTED}`, 'nothing'],
  ])('cleans up if %s', async ([, line, end], { expect }) => {
    expect(await observe(line, end)).toEqual(STOPPED);
  });

  it.for<[string, End]>([
    ['setsid timeout 1h node step.cjs & wait', 'SIGTERM'],
    ['set -m; timeout 1h node step.cjs & sleep 20; true', 'SIGTERM'],
    ['set -m; node step.cjs & wait', 'SIGKILL'],
    [`set -m; (${UNDER_TIMEOUT}) & wait`, 'SIGTERM'],
    ['(set -m; timeout 1h node step.cjs &); sleep 100', 'SIGTERM'],
    [`timeout 1h node step.cjs & ${UNTIL_STARTED}`, 'nothing'],
    ['trap : HUP; timeout 1h node step.cjs & wait; true', 'SIGHUP'],
  ])('survives as a daemon: %s, after %s', async ([line, end], { expect }) => {
    expect(await observe(line, end)).toEqual(UNTOUCHED);
  });

  it.for<[Variant, string, End, object]>([
    ['timeout is unknown', UNDER_TIMEOUT, 'an outage', UNTOUCHED],
    ['the guard leaves early', WRAPPERS.script, 'SIGKILL', { outlivesLock: true }],
    ['requests are forgotten', ENDS_AFTER_SIGNAL, 'SIGTERM', { signals: ['SIGTERM', 'SIGTERM'] }],
  ])('shows the bug if %s', async ([variant, line, end, violation], { expect }) => {
    expect(await observe(line, end, variant)).toMatchObject(violation);
  });
});
