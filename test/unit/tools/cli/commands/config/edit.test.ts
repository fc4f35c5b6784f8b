import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, test } from 'vitest';
import { edit } from '../../../../../../tools/cli/commands/config/edit.ts';
import { contextOf, TestTerminal } from '../../../../../support/system/command-line.ts';
import { Fleet, LIMITS } from './fleet.ts';

/** Runs `config edit` with an editor that acts on the file, and then fails. Returns the notices. */
async function editAndFail(act: (file: string) => void): Promise<string[]> {
  const fleet = await Fleet.with();
  const terminal = new TestTerminal();
  terminal.edit = (file) => {
    act(file);
    return false;
  };
  const context = contextOf(fleet.process('operator').holdfast, { terminal });
  expect(await fleet.run(edit(context, 'limits'))).toMatchObject({ exitCode: 1 });
  expect(await fleet.newest()).toEqual([1, LIMITS]);
  return terminal.takeErrors();
}

test('an editor that saves and then fails is blamed, and its text is kept', async () => {
  const [reason, place = ''] = await editAndFail((file) => writeFileSync(file, 'typed'));
  expect(reason).toContain('the editor has failed');
  const file = place.replace('holdfast: your changes are still in ', '');
  expect(readFileSync(file, 'utf8')).toBe('typed');
  rmSync(dirname(file), { recursive: true });
});

test.each([
  ['leaves', () => {}],
  ['removes', (file: string) => rmSync(file)],
])('an editor that %s the file and fails has no text to keep', async (_, act) => {
  expect(await editAndFail(act)).toEqual([expect.stringContaining('the editor has failed')]);
});
