import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { makeProject } from '../../../../support/system/project-folder.ts';
import { QUICK, reportOf, saveModule, startRig } from '../rig.ts';

it.each([
  ['a.cjs', 'exports.upload = () => {};', "has no function 'handler': it exports upload"],
  ['a.cjs', `require('./missing');`, 'Bundle it first'],
  ['a.cjs', `require('of-a-layer');`, 'comes from a layer'],
  ['a.cjs', `require('@aws-sdk/client-missing');`, 'Install @aws-sdk/client-missing, and put'],
  ['a.ts', `export { handler } from './shared';`, 'Bundle it first'],
])('a crash test empties no table for %s with %s', async (name, code, advice) => {
  const { stack, put, get } = await startRig();
  await put('kept');
  await expect(stack.crashTest(saveModule(code, name), QUICK)).rejects.toMatchObject({
    code: 'invalid-argument',
    message: expect.stringContaining(advice),
  });
  expect(await get('kept')).toBeDefined();
});

it('a bundle of CommonJS in a project of ES modules loads after its advice', async () => {
  const { stack } = await startRig();
  const folder = makeProject({
    'package.json': { type: 'module' },
    'cdk.out/asset/index.js': 'module.exports = { users: { create() {} } };',
  });
  const options = { ...QUICK, handler: 'users.create' };
  const test = () => reportOf(stack.crashTest(join(folder, 'cdk.out/asset/index.js'), options));
  const [advised = ''] = (await test()).match(/\{"type":"commonjs"\}/) ?? [];
  writeFileSync(join(folder, 'cdk.out/package.json'), advised);
  expect(await test()).toContain('the handler sent no request');
});

it('a file may need the items of setup while it loads', async () => {
  const { stack, put } = await startRig();
  const code = `if (!(await get('settings'))) throw new Error('no settings');
    export const handler = () => put('a');`;
  const file = saveModule(code, 'a.mjs');
  const report = await reportOf(stack.crashTest(file, QUICK));
  expect(report).toContain("can't be loaded: it throws Error: no settings");
  expect(report).toMatch(/give it that in `env` or `setup`\.$/);
  const setup = () => put('settings');
  expect(await stack.crashTest(file, { ...QUICK, setup })).toEqual({ runs: 2 });
});
