import { readFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { pathToFileURL } from 'node:url';
import { describe, expect, test } from 'vitest';
import { FUNCTIONS } from '../../../scripts/build-functions.mjs';
import { parseSource } from '../../release/source-rules/source.ts';
import { runOrThrow } from '../../support/system/processes.ts';
import { bundleOf } from './load-handler.ts';

const IN_RUNTIME = /^@aws-sdk\/client-/;
/** Guards against an accidental import, and leaves room for ordinary changes. */
const BUNDLE_BYTES_MAX = 320 * 1024;

const environment = {
  ...process.env,
  AWS_REGION: 'us-east-1',
  HOLDFAST_EVENT_BUS: 'bus',
  HOLDFAST_TABLE: 'table',
  HOLDFAST_RELAY: 'relay',
  HOLDFAST_OUTBOXES: 'default/mails',
  HOLDFAST_GUARDED_ROLLOUTS: '[]',
  HOLDFAST_GARBAGE_UNITS_PER_SECOND: '100',
  HOLDFAST_SENTINEL_QUEUE_URL: 'https://queue',
};

/** Imports a module in a new process. */
async function loadsUndici(specifier: string): Promise<boolean> {
  const program = `
    await import('${specifier}');
    console.log(process.moduleLoadList.some((name) => name.includes('undici')));`;
  const args = ['--input-type=module', '--eval', program];
  return JSON.parse((await runOrThrow(process.execPath, args, { env: environment })).stdout);
}

test('control: the check for undici notices a module that loads it', async () => {
  expect(await loadsUndici('data:text/javascript,new Headers()')).toBe(true);
});

describe.each(FUNCTIONS)('the bundle of %s', (name) => {
  test('is small, starts, and does not include packages of the runtime', async () => {
    const path = await bundleOf(name);
    const text = readFileSync(path, 'utf8');
    expect(text.length).toBeLessThanOrEqual(BUNDLE_BYTES_MAX);
    const imports = parseSource(path, text).imports.map(({ specifier }) => specifier);
    expect(imports.length).toBeGreaterThan(0);
    const isThere = (specifier: string) => isBuiltin(specifier) || IN_RUNTIME.test(specifier);
    expect(imports.filter((specifier) => !isThere(specifier))).toEqual([]);
    const clients = imports.filter((specifier) => !isBuiltin(specifier));
    const program = `
      const begun = performance.now();
      for (const client of ${JSON.stringify(clients)}) await import(client);
      const loaded = performance.now();
      const { handler } = await import('${pathToFileURL(path).href}');
      const [sdkMs, ownMs] = [loaded - begun, performance.now() - loaded];
      console.log(JSON.stringify([typeof handler, sdkMs, ownMs]));`;
    const child = await runOrThrow(process.execPath, ['--input-type=module', '--eval', program], {
      env: environment,
    });
    const [type, sdkMs, ownMs] = JSON.parse(child.stdout.trim().split('\n').at(-1) ?? '');
    expect(type).toBe('function');
    const size = `${Math.ceil(text.length / 1_024)} KB`;
    const times = `imported in ${ownMs.toFixed()} ms, after ${sdkMs.toFixed()} ms for those`;
    console.log(`${name}: ${size} without the SDK's clients, ${times}.`);
  });

  test('starts without undici', async () => {
    expect(await loadsUndici(pathToFileURL(await bundleOf(name)).href)).toBe(false);
  });

  test('names a missing environment variable', async () => {
    const path = await bundleOf(name);
    // Uncaught, the error would follow a line of the bundle, which is longer than a pipe holds.
    const program = `await import('${pathToFileURL(path).href}').catch((e) => console.log(e.message))`;
    const child = await runOrThrow(process.execPath, ['--input-type=module', '--eval', program], {
      env: {},
    });
    expect(child.stdout).toMatch(/HOLDFAST_\w+ is not set/);
  });
});
