import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, test } from 'vitest';
import { startLocalTable } from '../../../lib/local/index.ts';
import { bundle } from '../../../scripts/bundle.mjs';

interface Run {
  readonly log: string;
  /** Operation and parameters of each request that has arrived. */
  readonly sent: readonly string[];
}

async function run(path: string, NODE_DEBUG: string): Promise<Run> {
  await using local = await startLocalTable();
  const program = await bundle('test/integration/processes/debug-log-program.ts');
  const env = { ...process.env, NODE_DEBUG, NODE_NO_WARNINGS: '1', FORCE_COLOR: '0' };
  const command = [program, local.endpoint, 'shop', path];
  const { stdout, stderr } = await promisify(execFile)(process.execPath, command, { env });
  return { log: stderr, sent: JSON.parse(stdout) };
}

describe.each(['direct', 'sdk'])('the debug log of requests on the %s path', (path) => {
  let on: Run;
  let off: Run;
  beforeAll(async () => {
    [on, off] = await Promise.all([run(path, 'other,holdfast'), run(path, 'other')]);
  });

  test('is off without its name, and changes the parameters of no request', () => {
    expect(off.log).toBe('');
    expect(new Set(on.sent)).toEqual(new Set(off.sent));
  });

  test('has one line for each request', () => {
    const operations = on.sent.map((request) => request.split(' ')[0]);
    expect(on.log.match(/\w+(?= 'shop': )/g)?.sort()).toEqual(operations.sort());
  });

  test.each([
    /CreateTable 'shop': answered in \d+ ms$/m,
    /UpdateItem 'shop': answered in \d+ ms$/m,
    /UpdateItem 'shop': refused in \d+ ms, ConditionalCheckFailedException, HTTP 400/,
    /GetItem 'shop': unknown in \d+ ms, \w*Error, ECONNRESET$/m,
    /GetItem 'shop': failed in \d+ ms, InvalidSignatureException, HTTP 400, request id R1$/m,
    /lock 'album\/7 %s': granted after \d+ ms$/m,
    /lock 'album\/7 %s': given-up after \d+ ms$/m,
    /once 'payment\/7': held$/m,
    /once 'payment\/7': ended$/m,
    /lock 'video': lost \(stuck\)$/m,
  ])('has the line %s', (line) => {
    expect(on.log).toMatch(line);
  });

  test('keeps a name from forging a line', () => {
    expect(on.log).toContain(String.raw`lock 'a\u{a}FORGED\u{1b}[2J': held`);
    expect(on.log.trimEnd()).not.toMatch(/^(?!HOLDFAST \d+: )/m);
  });

  test('has no credential, result, or message of an error', () => {
    expect(on.log).not.toContain('secret');
  });
});

describe('the debug log on a virtual table', () => {
  const LIKE_WORKERD = `process.getBuiltinModule('node:util').debuglog = () =>
    Object.assign((...words) => console.error(...words), { enabled: true })`;

  /** @param preload makes Node behave like another runtime */
  async function logOf(NODE_DEBUG: string | undefined, preload = ''): Promise<string> {
    const program = await bundle('test/integration/processes/debug-log-virtual-program.ts');
    const env = { ...process.env, NODE_DEBUG, NODE_NO_WARNINGS: '1' };
    const command = ['--import', `data:text/javascript,${encodeURIComponent(preload)}`, program];
    return (await promisify(execFile)(process.execPath, command, { env })).stderr;
  }

  test("names the part of a hold, and each change of a member's health", async () => {
    const log = await logOf('hold*');
    expect(log).toMatch(/slot#0+ of slots 'workers': held$/m);
    expect(log.match(/\w*healthy$/gm)).toEqual(['unhealthy', 'healthy']);
  });

  test("needs its name in NODE_DEBUG although the runtime's log is always on", async () => {
    expect(await logOf(undefined, LIKE_WORKERD)).toBe('');
    expect(await logOf('http,net', LIKE_WORKERD)).toBe('');
    expect(await logOf('net,HOLDFAST', LIKE_WORKERD)).toContain("'workers'");
  });

  test('is off on a runtime without node:util', async () => {
    expect(await logOf('holdfast', 'process.getBuiltinModule = () => undefined')).toBe('');
  });
});
