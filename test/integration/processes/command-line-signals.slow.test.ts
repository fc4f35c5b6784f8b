import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Holdfast } from '../../../lib/index.ts';
import { type LocalTable, startLocalTable } from '../../../lib/local/index.ts';
import { bundle } from '../../../scripts/bundle.mjs';
import { resultOf, startProcess } from '../../support/system/processes.ts';
import { passOn, serviceError, startWireServer } from '../../support/system/wire-server.ts';
import { environmentFor } from './support/command-environment.ts';

/** Prints each request to stop, and goes on. */
const COMMAND = `for (const name of ['SIGINT', 'SIGTERM']) process.on(name, () => console.log(name));
setTimeout(() => {}, 30_000);
console.log('up');`;
/** Longer than any copy takes, including the one for a parent that has ended. */
const QUIET_MS = 1_200;

let program: string;
let local: LocalTable;

beforeAll(async () => {
  program = await bundle('tools/cli/main.ts');
  local = await startLocalTable();
  await using holdfast = new Holdfast({ table: 'coordination', clientConfig: local.clientConfig });
  await holdfast.createTable();
});
afterAll(() => local.stop());

it.for([
  { command: 'lock', signal: 'SIGINT', shell: 'replaced' },
  { command: 'elect', signal: 'SIGTERM', shell: 'replaced' },
  { command: 'elect', signal: 'SIGINT', shell: 'staying' },
  { command: 'lock', signal: 'SIGTERM', shell: 'staying' },
] as const)(
  'passes each $signal to the group of npm on once: $command, with a $shell shell',
  async ({ command, signal, shell }) => {
    const line = `node "$PROGRAM" ${command} ${signal} -- node -e "$COMMAND"`;
    const script = shell === 'replaced' ? `exec ${line}` : `${line}; true`;
    const env = { ...environmentFor(local.endpoint), PROGRAM: program, COMMAND };
    const words = ['exec', '--offline', '--no-update-notifier', '-c', script];
    const npm = startProcess('npm', words, { env, detached: true });
    const pid = npm.pid as number;
    const output = createInterface(npm.stdout);
    const lines: string[] = [];
    output.on('line', (text) => lines.push(text));
    await once(output, 'line');
    for (const expected of [[signal], [signal, signal]]) {
      // Held back, because the kernel merges two signals that arrive together.
      npm.kill('SIGSTOP');
      process.kill(-pid, signal);
      await setTimeout(100);
      npm.kill('SIGCONT');
      await setTimeout(QUIET_MS);
      await expect.poll(() => lines).toEqual(['up', ...expected]);
    }
    process.kill(-pid, 'SIGHUP');
    await once(output, 'close');
  },
);

it('names expired credentials as the reason for stopping a command', async () => {
  let hasExpired = false;
  const wire = await startWireServer((request) =>
    hasExpired
      ? serviceError('ExpiredTokenException')
      : passOn({ client: local.clientConfig }, request),
  );
  const words = [program, 'lock', '--lease', '6', 'a', '--', 'sh', '-c', 'echo up; sleep 60'];
  const holder = startProcess('node', words, { env: environmentFor(wire.client.endpoint) });
  await once(holder.stdout, 'data');
  hasExpired = true;
  const { code, stderr } = await resultOf(holder);
  await wire.close();
  expect(stderr).toContain("lock 'a' was not renewed in time: the credentials have expired");
  expect(code).toBe(125);
});
