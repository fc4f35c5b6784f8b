import { execFileSync, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { config } from '../../../lib/config/index.ts';
import { Holdfast } from '../../../lib/index.ts';
import { MqttHints } from '../../../lib/integrations/mqtt/index.ts';
import { transactions } from '../../../lib/transaction/index.ts';
import { bundle } from '../../../scripts/bundle.mjs';
import { codeBlocks } from '../../release/package/markdown.ts';
import { resultOf, startProcess } from '../../support/system/processes.ts';
import { freePort, type ServerProcess, startServer } from '../../support/system/servers.ts';
import { clientFor } from '../../support/system/wire-server.ts';

const TIME_LIMIT_MS = 60_000;
const POLLING = { timeout: 20_000 };
/** Short, but long enough to start a command on a busy machine. */
const LEASE = ['--lease', '6'];

let program: string;
let folder: string;
/** File in which the function records the events it receives. */
let events: string;
let port: number;
let table: ServerProcess;

beforeAll(async () => {
  program = await bundle('tools/cli/main.ts');
  folder = mkdtempSync(join(tmpdir(), 'holdfast-command-'));
  events = join(folder, 'events');
  const write = `appendFileSync(${JSON.stringify(events)}, event['detail-type'] + '\\n')`;
  writeFileSync(
    join(folder, 'handler.mjs'),
    `import { appendFileSync } from 'node:fs';
export const handler = async (event, context) => context.getRemainingTimeInMillis() && ${write};`,
  );
  const { code = '' } =
    codeBlocks(readFileSync('docs/extras/develop-locally.md', 'utf8')).find(
      ({ language }) => language === 'json',
    ) ?? {};
  writeFileSync(join(folder, 'tables.json'), code);
  port = await freePort(3);
  table = await startTable();
});
afterAll(async () => {
  await table?.stop();
  rmSync(folder, { recursive: true, force: true });
});

function startTable(): Promise<ServerProcess> {
  const place = ['--port', `${port}`, '--data', join(folder, 'data')];
  const tables = ['--tables', join(folder, 'tables.json')];
  const options = ['dev', ...place, ...tables, '--handler', join(folder, 'handler.mjs')];
  return startServer(process.execPath, () => [program, ...options], port);
}

function start(...parameters: readonly string[]) {
  return startAs([], parameters);
}

/** Starts `holdfast` through another command. */
function startAs(starter: readonly string[], parameters: readonly string[]) {
  const address = { AWS_ENDPOINT_URL_DYNAMODB: `http://127.0.0.1:${port}`, AWS_REGION: 'local' };
  const credentials = { AWS_ACCESS_KEY_ID: 'local', AWS_SECRET_ACCESS_KEY: 'local' };
  const { npm_command: _, ...inherited } = process.env;
  const [file = '', ...rest] = [...starter, process.execPath, program, ...parameters];
  const child = startProcess(file, rest, { env: { ...inherited, ...address, ...credentials } });
  child.stdin.end();
  return child;
}

/** Runs `holdfast` until it exits. */
async function run(...parameters: readonly string[]) {
  const { code, stdout, stderr } = await resultOf(start(...parameters));
  return { code, output: stdout, complaint: stderr };
}

async function firstLine(child: ReturnType<typeof start>): Promise<string> {
  const [chunk] = await once(child.stdout, 'data');
  return `${chunk}`.trim();
}

describe('holdfast lock', { timeout: TIME_LIMIT_MS }, () => {
  it('passes on the exit code, the token and signals', async () => {
    const counting = await run('lock', 'a', '--', 'sh', '-c', 'echo $HOLDFAST_TOKEN; exit 7');
    expect(counting).toMatchObject({ code: 7, output: expect.stringMatching(/^\d{16}\n$/) });
    const asked = start(
      'lock',
      'a',
      '--',
      'sh',
      '-c',
      // The child reports, because a signal that comes before its start would leave it running.
      'trap "exit 9" TERM; (echo up; exec sleep 60) & wait',
    );
    await firstLine(asked);
    asked.kill('SIGTERM');
    expect(await once(asked, 'exit')).toEqual([9, null]);
    expect(await run('lock', 'a', '--', 'sh', '-c', 'kill -9 $$')).toMatchObject({ code: 137 });
    expect(await run('lock', 'a', '--', 'no-such-command')).toMatchObject({ code: 127 });
  });

  it('says who has the lock, and gives up when told to', async () => {
    const name = 'b\u001b[2J';
    const holder = start('lock', name, '--', 'sh', '-c', 'echo up; sleep 60');
    await firstLine(holder);
    for (const option of ['--try', '--timeout=0.1']) {
      const late = await run('lock', option, name, '--', 'true');
      expect(late).toMatchObject({
        code: 124,
        complaint: expect.stringContaining(`/${holder.pid}`),
      });
      expect(late.complaint).not.toContain('\u001b');
    }
    const waiter = start('lock', name, '--', 'true');
    await once(waiter.stderr, 'data');
    waiter.kill('SIGINT');
    expect(await once(waiter, 'exit')).toEqual([130, null]);
    holder.kill('SIGTERM');
    expect(await once(holder, 'exit')).toEqual([143, null]);
  });

  it('ends with npx, which does not forward signals', async () => {
    const npx = ['sh', '-c', 'npm_command=exec "$@"; true', 'sh'];
    const starter = startAs(npx, ['lock', 'd', '--', 'sh', '-c', 'echo up; sleep 60']);
    await firstLine(starter);
    starter.kill('SIGTERM');
    // Waits for less than the lease, so the lock must have been released.
    expect(await run('lock', '--timeout', '15', 'd', '--', 'true')).toMatchObject({ code: 0 });
  });

  /**
   * Sends a signal to the process that holds the lock for a command that ignores SIGTERM. Returns
   * true if any process of that command is still alive when the next command gets the lock.
   */
  async function overlaps(signal: NodeJS.Signals, hasGuard: boolean): Promise<boolean> {
    const name = `${signal} ${hasGuard}`;
    const stubborn = 'trap "" TERM; sleep 60 & echo $$ $!; wait; sleep 60';
    const holder = start('lock', ...LEASE, name, '--', 'sh', '-c', stubborn);
    const processes = (await firstLine(holder)).split(' ');
    const guard = execFileSync('pgrep', ['-P', `${holder.pid}`], { encoding: 'utf8' }).trim();
    execFileSync('kill', ['-s', signal.slice(3), `${holder.pid}`, ...(hasGuard ? [] : [guard])]);
    // A killed process stays listed as a zombie until init collects it, which can take seconds.
    const read = `ps -o stat= -p ${processes.join()} | grep -q '^[^ZX]'`;
    const { code } = await run('lock', ...LEASE, name, '--', 'sh', '-c', read);
    holder.kill('SIGKILL');
    if (!hasGuard) execFileSync('kill', ['-KILL', ...processes]);
    return code === 0;
  }

  it.concurrent.each(['SIGKILL', 'SIGSTOP'] as const)(
    'ends the command and its children before the next one gets the lock, after %s',
    async (signal) => {
      expect(await overlaps(signal, true)).toBe(false);
    },
  );

  it.concurrent('lets two commands overlap if the guard is killed too', async () => {
    expect(await overlaps('SIGKILL', false)).toBe(true);
  });
});

describe('holdfast', { timeout: TIME_LIMIT_MS }, () => {
  it('prints changes with --watch', async () => {
    const watching = start('show', 'lock', 'e', '--watch');
    expect(await firstLine(watching)).toBe('Nobody holds lock e.');
    const holder = start('lock', 'e', '--', 'sleep', '60');
    expect(await firstLine(watching)).toContain(`/${holder.pid}`);
    watching.kill();
    holder.kill();
    await once(holder, 'exit');
  });

  it.for([
    ['bash', `COMP_WORDS=(holdfast config r); COMP_CWORD=2; _holdfast; echo \${COMPREPLY[@]}`],
    [
      'zsh',
      `words=(holdfast config r); CURRENT=3; _describe() { echo \${found%%:*} }; $_comps[holdfast]`,
      `ZDOTDIR=$(mktemp -d); trap 'rm -r $ZDOTDIR' EXIT`,
    ],
    ['fish', 'echo (complete -C "holdfast config r" | cut -f 1)'],
  ] as const)('completes commands in %s', async ([shell, ask, before = 'true'], context) => {
    if (spawnSync(shell, ['-c', 'true']).status !== 0) context.skip(`there is no ${shell}`);
    const { output: script } = await run('completion', shell);
    const found = execFileSync(shell, ['-c', `${before}\n${script}\n${ask}`], { encoding: 'utf8' });
    expect(found).toBe('rollback rollout\n');
  });
});

describe('holdfast dev', { timeout: TIME_LIMIT_MS }, () => {
  it('notifies processes and functions of changes at once, and serves the console', async () => {
    const document = join(folder, 'limits.json');
    writeFileSync(document, '{}');
    await run('config', 'set', 'limits', document);
    await using hints = new MqttHints({ url: `mqtt://127.0.0.1:${port + 1}` });
    await using holdfast = new Holdfast({
      table: 'coordination',
      clientConfig: clientFor(port),
      hints,
    });
    const changes = config(holdfast, 'limits', { pollMs: 10 * TIME_LIMIT_MS }).watch();
    const next = async () => (await changes.next()).value?.version;
    expect(await next()).toBe(1);
    await expect.poll(() => hints.connected, POLLING).toBe(true);
    await run('config', 'set', 'limits', document);
    expect(await next()).toBe(2);
    await expect
      .poll(() => readFileSync(events, 'utf8').match(/config.changed/g), POLLING)
      .toHaveLength(2);
    const page = await fetch(`http://127.0.0.1:${port + 2}/`);
    expect(await page.text()).toContain('<title>');
  });

  it("creates the manual's tables, for transactions", async () => {
    await using holdfast = new Holdfast({ table: 'coordination', clientConfig: clientFor(port) });
    const shop = transactions(holdfast, {
      tables: { accounts: ['id'], photos: ['album', 'name'] },
    });
    const photo = { album: 'alps', name: 'peak' };
    await shop.transact((tx) => {
      tx.put('accounts', { id: 'ada' });
      tx.put('photos', photo);
    });
    expect(await shop.read([['photos', photo]])).toEqual([photo]);
  });

  it.each([
    ['tables.yaml', 'accounts: id', 'tables.accounts'],
    ['list.json', '["accounts"]', 'keys by table'],
    ['own.json', '{ "coordination": ["id"] }', "not Holdfast's"],
    ['missing.json', undefined, 'missing.json'],
  ])('refuses the tables of %s, and ends', async (name, text, complaint) => {
    const file = join(folder, `wrong-${name}`);
    if (text !== undefined) writeFileSync(file, text);
    const ended = await run('dev', '--port', '0', '--data', `${file}-data`, '--tables', file);
    expect(ended).toMatchObject({ output: '', complaint: expect.stringContaining(complaint) });
    expect(ended.code).toBeGreaterThan(0);
  });

  it.each([
    ['syntax.mjs', '\nexport const handler = ;', /SyntaxError.*syntax\.mjs:2\)/],
    [
      'throws.cjs',
      'setInterval(() => {}, 1e3);\nthrow Error("no");',
      /Error: no .*throws\.cjs:2\)/,
    ],
    ['imports.mjs', 'import "./lost.mjs";', /Cannot find module.*lost\.mjs/],
  ])('says in one line why the handler %s does not load, and ends', async (name, text, cause) => {
    const file = join(folder, name);
    writeFileSync(file, text);
    const place = ['--port', `${await freePort(3)}`, '--data', `${file}-data`];
    const ended = await run('dev', ...place, '--handler', file);
    expect(ended).toMatchObject({ code: 1, complaint: expect.stringMatching(cause) });
    expect(ended.complaint).toMatch(/^holdfast: the handler .* again\n$/);
  });

  it('keeps locks when it is killed, and a command that loses its lock ends', async () => {
    const holder = start('lock', ...LEASE, 'c', '--', 'sh', '-c', 'echo up; sleep 60');
    await firstLine(holder);
    const slow = 'trap "echo ending" TERM; echo up; while :; do sleep 0.1; done';
    const leader = start('elect', ...LEASE, 'c', '--', 'sh', '-c', slow);
    await firstLine(leader);
    await table.stop();
    // The signal arrives while the command is still ending. The leader must not campaign again.
    expect(await firstLine(leader)).toBe('ending');
    leader.kill('SIGTERM');
    const ends = [holder, leader].map((each) => each.exitCode ?? once(each, 'exit'));
    expect(await Promise.all(ends)).toEqual([
      [125, null],
      [143, null],
    ]);
    table = await startTable();
    const { output } = await run('ls', '--json');
    expect(JSON.parse(output)).toContainEqual(expect.objectContaining({ kind: 'lock', name: 'c' }));
  });
});
