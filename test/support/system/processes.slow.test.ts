import { expect, test } from 'vitest';
import { runOrThrow, runProcess } from './processes.ts';

const node = process.execPath;

test('reports the output and the exit code of a process that fails', async () => {
  const args = ['--eval', 'process.stdin.pipe(process.stdout); process.exitCode = 3'];
  await expect(runOrThrow(node, args, { input: 'hello' })).rejects.toThrow('ended with 3\nhello');
});

test('reports the signal that ends a process at its timeout', async () => {
  const options = { timeout: 1, killSignal: 'SIGKILL' } as const;
  const { code } = await runProcess(node, ['--eval', 'setInterval(() => {}, 1000)'], options);
  expect(code).toBe('SIGKILL');
});

test('rejects if the program does not exist', async () => {
  await expect(runProcess('./no-such-program', [])).rejects.toThrow('ENOENT');
});
