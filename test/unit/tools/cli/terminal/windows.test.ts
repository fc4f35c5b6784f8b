import { chmodSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { config } from '../../../../../lib/config/index.ts';
import { Holdfast } from '../../../../../lib/index.ts';
import { type LocalTable, startLocalTable } from '../../../../../lib/local/index.ts';
import { watch } from '../../../../../tools/cli/terminal/watch.ts';
import { runWords, TestTerminal } from '../../../../support/system/command-line.ts';
import { makeProject } from '../../../../support/system/project-folder.ts';
import { IS_WINDOWS } from '../../../../support/system/windows.ts';

const DOCUMENT = { Zürich: '5 € 🎟' };
const CTRL_C = '\x03';
const CTRL_D = '\x04';

let local: LocalTable;
const connect = () => new Holdfast({ table: 'coordination', clientConfig: local.clientConfig });

beforeAll(async () => {
  local = await startLocalTable();
  await using holdfast = connect();
  await holdfast.createTable();
  await config(holdfast, 'prices').publish(DOCUMENT);
});
afterAll(() => local.stop());

const onWindows = ({ isTTY = false } = {}) => new TestTerminal({ platform: 'win32', isTTY });

function run(line: string, terminal: TestTerminal, environment: NodeJS.ProcessEnv = {}) {
  return runWords(line.split(' '), { terminal, environment, open: async () => connect() });
}

async function valuesOf(name: string): Promise<unknown[]> {
  await using holdfast = connect();
  return (await config(holdfast, name).history()).map(({ value }) => value);
}

/** What PowerShell writes to a file if the console's code page has one byte for each character. */
function redirect(output: string): string {
  return Buffer.from(output).toString('latin1');
}

describe('redirected JSON', () => {
  test.each(['config get prices', 'config get prices --json', 'config get prices --version 1'])(
    'of `%s` survives PowerShell, and is unchanged on other systems and on a screen',
    async (line) => {
      const outputIn = async (terminal: TestTerminal) => (await run(line, terminal)).stdout;
      expect(JSON.parse(redirect(await outputIn(onWindows())))).toEqual(DOCUMENT);

      const plain = `${JSON.stringify(DOCUMENT, null, 2)}\n`;
      expect(JSON.parse(redirect(plain))).not.toEqual(DOCUMENT);
      expect(await outputIn(onWindows({ isTTY: true }))).toBe(plain);
      for (const platform of ['linux', 'darwin'] as const) {
        expect(await outputIn(new TestTerminal({ platform }))).toBe(plain);
      }
    },
  );

  /** Returns the first output of a command that runs until nobody reads it. */
  async function firstOutput(start: (terminal: TestTerminal) => Promise<unknown>) {
    const terminal = onWindows();
    terminal.tolerateClosedPipes();
    const running = start(terminal);
    await vi.waitUntil(() => terminal.written.stdout, { timeout: 20_000, interval: 5 });
    terminal.stdout.emit('error', { code: 'EPIPE' });
    await running;
    return JSON.parse(redirect(terminal.written.stdout));
  }

  test('of `config watch --json` survives PowerShell', async () => {
    const output = await firstOutput((terminal) => run('config watch prices --json', terminal));
    expect(output.value).toEqual(DOCUMENT);
  });

  test('of `--watch --json` survives PowerShell', async () => {
    const poll = async () => ({ data: DOCUMENT, text: '' });
    expect(await firstOutput((terminal) => watch(terminal, poll, { isJson: true }))).toEqual(
      DOCUMENT,
    );
  });
});

describe('a document that is typed', () => {
  /** The input stays open, like that of a console. */
  function type(name: string, keys: string) {
    const terminal = onWindows({ isTTY: true });
    terminal.stdin.write(keys);
    return run(`config set ${name} --no-schema`, terminal);
  }

  test.each([
    ['on-a-new-line', `{\r"Zürich": "5 € 🎟"\r}\r${CTRL_D}`],
    ['after-its-text', `{ "Zürich": "5 € 🎟" }${CTRL_D}`],
  ])('ends with Ctrl+D %s', async (name, keys) => {
    expect(await type(name, keys)).toMatchObject({ exitCode: 0 });
    expect(await valuesOf(name)).toEqual([DOCUMENT]);
  });

  test.each([`{}\r${CTRL_C}`, `{}${CTRL_C}`, `{}\r${CTRL_C}${CTRL_D}`, CTRL_C])(
    'is not published after Ctrl+C: %j',
    async (keys) => {
      expect(await type('canceled', keys)).toMatchObject({ exitCode: 130, stdout: '' });
      expect(await valuesOf('canceled')).toEqual([]);
    },
  );

  test('differs from piped input, whose bytes stay as they are', async () => {
    const terminal = onWindows();
    terminal.stdin.end(Buffer.from(`\uFEFF${JSON.stringify(DOCUMENT)}`, 'utf16le'));
    expect(await run('config set piped --no-schema', terminal)).toMatchObject({ exitCode: 0 });
    expect(await valuesOf('piped')).toEqual([DOCUMENT]);
  });
});

describe('the editor', () => {
  const EDITOR_PROGRAM = `const [text, file] = process.argv.slice(2);
    if (text === 'abort') process.exit(1);
    require('node:fs').writeFileSync(file, text);`;

  function edit(option: string, variables: NodeJS.ProcessEnv = {}) {
    const folder = makeProject({ 'my editor.cjs': EDITOR_PROGRAM, 'a & b.json': 'old' });
    const file = join(folder, 'a & b.json');
    const EDITOR = `"${process.execPath}" "${join(folder, 'my editor.cjs')}" ${option}`;
    // The path has no `sh`.
    const environment = { ...process.env, PATH: folder, SHELL: undefined, EDITOR, ...variables };
    return [onWindows().edit(file, environment), readFileSync(file, 'utf8')];
  }

  test('needs no `sh`, and can have options and spaces in its path', () => {
    expect(edit('new')).toEqual([true, 'new']);
  });

  test('also opens if `SHELL` names a shell that is missing', () => {
    expect(edit('new', { SHELL: '/usr/bin/bash' })).toEqual([true, 'new']);
  });

  test('can be a path with spaces and without quotes', () => {
    const script = IS_WINDOWS ? '@echo new> %1' : '#!/bin/sh\necho new > "$1"';
    const EDITOR = join(makeProject({ 'my editor.cmd': script }), 'my editor.cmd');
    chmodSync(EDITOR, 0o755);
    expect(edit('', { EDITOR })).toEqual([true, expect.stringMatching(/^new\s+$/)]);
  });

  test('can abort the edit', () => {
    expect(edit('abort')).toEqual([false, 'old']);
  });
});

test.each([
  ['win32', {}, "$env:NAME='value'"],
  ['win32', { SHELL: '/usr/bin/bash' }, 'export NAME=value'],
  ['linux', {}, 'export NAME=value'],
] as const)('on %s with %j, a variable is set with %s', (platform, environment, command) => {
  expect(new TestTerminal({ platform }).formatSetting('NAME', 'value', environment)).toBe(command);
});
