/** The ticket shop's `curl` commands in a shell, with stand-ins for the programs that they run. */
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { codeBlocks } from '../release/package/markdown.ts';
import { runOrThrow } from '../support/system/processes.ts';
import { makeProject } from '../support/system/project-folder.ts';

const HEADER = 'x-amz-security-token';

/** Returns the arguments of each `curl` that name the header. */
async function tokenArguments(commands: string, token: string): Promise<string[][]> {
  const standIns = `aws() { echo 'export AWS_SESSION_TOKEN=${token}'; }
    curl() { printf '%s\\t' curl "$@"; echo; }
    npx() { :; }`;
  const script = `${standIns}\n${commands.replace(/<\w+>/g, 'value')}`;
  const options = { cwd: makeProject({}), env: { PATH: process.env.PATH } };
  const { stdout } = await runOrThrow('sh', ['-ec', script], options);
  const calls = stdout.split('\n').filter((line) => line.startsWith('curl\t'));
  return calls.map((call) => call.split('\t').filter((word) => word.includes(HEADER)));
}

describe('the signed requests of the ticket shop', () => {
  const count = 4;
  const page = readFileSync('examples/serverless/README.md', 'utf8');
  const commands = codeBlocks(page)
    .filter(({ language, code }) => language === 'sh' && code.includes('--aws-sigv4'))
    .map(({ code }) => code)
    .join('\n');
  const always = commands.replace(/\$\{AWS_SESSION_TOKEN:\+(.+?)\}/g, '$1');

  // curl 7.88 signs an empty header, but doesn't send it, so the signature can't be verified.
  test.each([
    ['pass a session token', commands, 'a/b+c=', [`-H${HEADER}: a/b+c=`]],
    ['pass no header without a session token', commands, '', []],
    ['pass an empty header without their condition', always, '', [`-H${HEADER}: `]],
  ])('%s', async (_, text, token, words) => {
    expect(await tokenArguments(text, token)).toEqual(Array(count).fill(words));
  });
});
