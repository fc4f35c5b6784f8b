import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Holdfast } from '../../../lib/index.ts';
import { startLocalTable } from '../../../lib/local/index.ts';
import { bundle } from '../../../scripts/bundle.mjs';
import { expectFound } from '../../mutation/control.ts';
import { bundlePlanted } from '../../mutation/load.ts';
import type { MutantName } from '../../mutation/mutants.ts';
import { runOrThrow } from '../../support/system/processes.ts';
import { createPlainTable } from '../../support/tables/create-plain-table.ts';
import { environmentFor } from './support/command-environment.ts';

// Virtual functions give each copy numbers of its own, so only real processes can show this.
const program = await bundle('test/integration/processes/copies-program.ts');
const build = (bug?: MutantName) => bundlePlanted('test/mutation/surface.ts', 'copies', bug);
const library = await build();

/** Starts a table, and returns a function that runs one more copy against it. */
async function startCopies(bug?: MutantName) {
  const local = await startLocalTable();
  const { endpoint, clientConfig } = local;
  const dynamo = new DynamoDB(clientConfig);
  onTestFinished(async () => {
    dynamo.destroy();
    await local.stop();
  });
  await using holdfast = new Holdfast({ table: 'coordination', clientConfig });
  await holdfast.createTable();
  await createPlainTable(clientConfig, 'orders');
  const env = environmentFor(endpoint);
  const planted = bug === undefined ? library : await build(bug);
  const run = async (...args: string[]): Promise<string> =>
    JSON.parse((await runOrThrow(process.execPath, [program, planted, ...args], { env })).stdout);
  return { run, dynamo };
}

describe('processes whose node:crypto repeats', () => {
  async function lockTwice(bug?: MutantName, role = 'lock'): Promise<string> {
    const { run } = await startCopies(bug);
    return `${await run(role, 'it')}, ${await run(role, 'it')}`;
  }

  async function orderTwice(bug?: MutantName): Promise<string> {
    const { run, dynamo } = await startCopies(bug);
    const outcomes = `${await run('order', 'a')}, ${await run('order', 'b')}`;
    return `${(await dynamo.scan({ TableName: 'orders' })).Count} items: ${outcomes}`;
  }

  test('do not share a lock', async () => {
    expect(await lockTwice()).toBe('held, busy');
  });

  test('share a lock if ids ignore the kernel', async () => {
    const bug = 'ids-ignore-the-kernel';
    expectFound(bug, await lockTwice(bug), /^held, held$/);
  });

  test("do not share a lock without the kernel's generator", async () => {
    expect(await lockTwice(undefined, 'lock-without-device')).toBe('held, busy');
  });

  test('share a lock without that generator if ids ignore the timing', async () => {
    const bug = 'ids-ignore-the-timing';
    expectFound(bug, await lockTwice(bug, 'lock-without-device'), /^held, held$/);
  });

  test('each store their transaction', async () => {
    expect(await orderTwice()).toBe('4 items: stored, stored');
  });

  test('fail a transaction if the SDK draws its token', async () => {
    const bug = 'sdk-draws-the-token';
    expectFound(bug, await orderTwice(bug), /^2 items: stored, .*IdempotentParameterMismatch/);
  });
});

describe("the kernel's bytes in an id", () => {
  /** Runs a command twice. The ids differ only if the kernel was asked. */
  async function runTwice(file: string, ...args: string[]) {
    const run = async () => {
      const { stdout, stderr } = await runOrThrow(file, args);
      expect(stderr).toBe('');
      return JSON.parse(stdout);
    };
    const [first, second] = await Promise.all([run(), run()]);
    expect(first.id).toMatch(/^[\w-]{20}$/);
    return { ...first, asksKernel: first.id !== second.id };
  }
  const node = [process.execPath, '--no-warnings'] as const;

  test.each([
    ['a spy that comes later', 'watched-after', 'spy', true],
    ['any replacement that comes later', 'watched-after', 'plain', true],
    ['tracing that came first', 'watched-before', 'tracer', true],
    ['a spy that came first', 'watched-before', 'spy', false],
  ])('are hidden from %s', async (_, role, how, asksKernel) => {
    const result = await runTwice(...node, program, library, role, how);
    expect(result).toMatchObject({ deviceOpens: 0, asksKernel });
  });

  test('are read through an unknown replacement that came first', async () => {
    const result = await runTwice(...node, program, library, 'watched-before', 'plain');
    expect(result).toMatchObject({ deviceOpens: 1, asksKernel: true });
  });

  test.each([
    ['windows', '', false],
    ['deno', 'prompt', false],
    ['deno', 'granted', true],
  ])('are only read where that is allowed: %s %s', async (role, state, asksKernel) => {
    expect(await runTwice(...node, program, library, role, state)).toMatchObject({ asksKernel });
  });

  test.each([true, false])("follow Node's permission model (allowed: %s)", async (isAllowed) => {
    const isStable = process.allowedNodeEnvironmentFlags.has('--permission');
    const flags = [
      isStable ? '--permission' : '--experimental-permission',
      `--allow-fs-read=${process.cwd()}`,
      ...(isAllowed ? ['--allow-fs-read=/dev/urandom'] : []),
    ];
    const result = await runTwice(...node, ...flags, program, library, 'plain');
    expect(result.asksKernel).toBe(isAllowed);
  });

  test('leak no descriptor, and still count when none is free', async () => {
    const limited = ['-c', 'ulimit -n 256; exec "$@"', 'sh', ...node];
    const result = await runTwice('/bin/sh', ...limited, program, library, 'no-descriptor');
    expect(result.asksKernel).toBe(true);
    expect(result.next).not.toBe(result.id);
  });
});
