/** The manual's `runChild` with real children, under a lock in virtual time. */
import * as childProcess from 'node:child_process';
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { VirtualTable } from '../../lib/testing/index.ts';
import { killProcess } from '../support/system/processes.ts';
import { type Edit, findRecipe } from './load.ts';

type RunChild = (file: string, args: string[], signal: AbortSignal) => Promise<void>;

/** Hangs. On SIGTERM it gets to run more code, which its exit code shows. */
const HANGING =
  "process.on('SIGTERM', () => process.exit(7)); setInterval(() => console.log(), 10)";

/** Replaces `spawn` with one that starts {@link HANGING}, whichever program is asked for. */
function hangingChildren() {
  const children: childProcess.ChildProcessWithoutNullStreams[] = [];
  const spawn = (_file: string, _args: string[], options: childProcess.SpawnOptions) => {
    const child = childProcess.spawn(process.execPath, ['-e', HANGING], {
      ...options,
      stdio: 'pipe',
    });
    onTestFinished(() => killProcess(child));
    children.push(child);
    return child;
  };
  const started = async () => {
    const [child] = children;
    if (child === undefined) throw new Error('no child was started');
    await once(child.stdout, 'data');
    return child;
  };
  return { modules: { 'node:child_process': { spawn } }, started };
}

test('an aborted child has been killed by the time that runChild throws', async () => {
  const endOfChild = async (edit?: Edit) => {
    const { modules, started } = hangingChildren();
    const runChild = findRecipe<RunChild>(['runChild'], edit)({}, modules);
    const hold = new AbortController();
    const running = runChild('ffmpeg', [], hold.signal);
    const child = await started();
    hold.abort(new Error('lost'));
    await expect(running).rejects.toThrow('lost');
    return child.signalCode ?? child.exitCode ?? 'running';
  };
  expect(await endOfChild()).toBe('SIGKILL');
  expect(await endOfChild({ find: "on('close'", replace: "on('error'" })).toBe('running');
  expect(await endOfChild({ find: "killSignal: 'SIGKILL',", replace: '' })).toBe(7);
});

test('a transcoder that hangs is killed at the limit of its lock', async () => {
  const isKilled = async (edit?: Edit) => {
    const table = new VirtualTable();
    const { holdfast } = table.process('worker');
    const { modules, started } = hangingChildren();
    const recipe = findRecipe<(video: string) => Promise<void>>(['transcode', 'runChild'], edit);
    recipe({ holdfast }, modules)('7').catch(() => {});
    await table.clock.advance(1_000);
    const child = await started();
    await table.clock.advance(600_000);
    return child.killed;
  };
  expect(await isKilled()).toBe(true);
  expect(await isKilled({ find: ', { stuckAfterMs: 600_000 }', replace: '' })).toBe(false);
});

test('runChild succeeds only if the child does', async () => {
  const runChild = findRecipe<RunChild>(['runChild'])({}, { 'node:child_process': childProcess });
  const { signal } = new AbortController();
  const exitWith = (code: number) => runChild('sh', ['-c', `exit ${code}`], signal);
  await expect(exitWith(0)).resolves.toBeUndefined();
  await expect(exitWith(3)).rejects.toThrow('sh ended with 3');
  await expect(runChild('./missing', [], signal)).rejects.toMatchObject({
    cause: { code: 'ENOENT' },
  });
});
