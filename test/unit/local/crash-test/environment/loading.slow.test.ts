import { expect, it } from 'vitest';
import { QUICK, reportOf, saveModule, startRig } from '../rig.ts';

it.each([
  ['a.cjs', 'exports.upload = () => {};', "has no function 'handler': it exports upload"],
  ['a.cjs', `require('./missing');`, 'Bundle it first'],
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

it('a file may need the items of setup while it loads', async () => {
  const { stack, put } = await startRig();
  const code = `if (!(await get('settings'))) throw new Error('no settings');
    export const handler = () => put('a');`;
  const file = saveModule(code, 'a.mjs');
  const report = await reportOf(stack.crashTest(file, QUICK));
  expect(report).toContain("can't be loaded: it throws Error: no settings");
  const setup = () => put('settings');
  expect(await stack.crashTest(file, { ...QUICK, setup })).toEqual({ runs: 2 });
});
