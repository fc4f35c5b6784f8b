import { closeSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { runWords, TestTerminal } from '../../../../support/system/command-line.ts';
import { makeProject } from '../../../../support/system/project-folder.ts';

const PASTEABLE = '`npx --no -- holdfast ls lock`';
const BARE = '`holdfast ls lock`';

interface Start {
  readonly line?: string;
  /** Those that differ from what `npx holdfast` sets. */
  readonly variables?: NodeJS.ProcessEnv;
  /** Files for standard output and standard error. @default a terminal */
  readonly files?: readonly [string, string];
}

/** Returns the error of a command that is refused before its first request. */
async function refusalOf({ line = 'locks', variables, files }: Start): Promise<string> {
  const project = makeProject({ 'node_modules/holdfast/package.json': {} });
  const terminal = new TestTerminal({ isTTY: files === undefined });
  for (const [index, name] of files?.entries() ?? []) {
    const fd = openSync(join(project, name), 'a');
    onTestFinished(() => closeSync(fd));
    Object.assign(index === 0 ? terminal.stdout : terminal.stderr, { fd });
  }
  const environment = {
    PATH: 'node-gyp-bin',
    npm_config_user_agent: 'npm/11.13.0',
    npm_config_local_prefix: project,
    npm_lifecycle_script: '"holdfast"',
    ...variables,
  };
  return (await runWords(line.split(' '), { terminal, environment })).stderr;
}

test.each<[string, Start]>([
  ['on a terminal', {}],
  ['in a log of both outputs', { files: ['log', 'log'] }],
  ['from a longer script', { variables: { npm_lifecycle_script: 'tsc && holdfast locks' } }],
])('behind npm, advice %s begins with an npx that downloads nothing', async (_, start) => {
  expect(await refusalOf(start)).toContain(PASTEABLE);
});

test.each<[string, Start]>([
  ['a program captures the errors', { files: ['results', 'errors'] }],
  [
    'a script of npm pipes it on',
    { files: ['log', 'log'], variables: { npm_lifecycle_script: 'holdfast locks 2>&1 | grep ls' } },
  ],
  ['the command has --json', { line: 'locks --json' }],
  ['pnpm has started the command', { variables: { npm_config_user_agent: 'pnpm/10.0.0 npm/?' } }],
  ['npm has started another program', { variables: { npm_lifecycle_script: 'node undo.cjs' } }],
  ['the project lacks Holdfast', { variables: { npm_config_local_prefix: import.meta.dirname } }],
])('advice begins with holdfast if %s', async (_, start) => {
  expect(await refusalOf(start)).toContain(BARE);
});

test('the corrected line of an ambiguous `lock` gets the launcher too', async () => {
  expect(await refusalOf({ line: 'lock deploy ls -l' })).toContain(
    ': npx --no -- holdfast lock deploy -- ls -l',
  );
});
