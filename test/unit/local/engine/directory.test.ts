import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startLocalTable } from '../../../../lib/local/index.ts';
import { guarantee } from '../../../mutation/control.ts';

const TEXT = 'a day of orders\n';

function makeFolder(...names: readonly string[]): string {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-directory-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const name of names) writeFileSync(join(folder, name), TEXT);
  return folder;
}

function isIntact(folder: string, name: string): boolean {
  if (!readdirSync(folder).includes(name)) return false;
  return readFileSync(join(folder, name), 'utf8') === TEXT;
}

guarantee(
  "a folder of the user's keeps its files",
  { without: 'local-store-among-other-files' },
  async (library) => {
    const folder = makeFolder('LOG');
    await library.LocalEngine.open(folder).then((engine) => engine.close(), String);
    return isIntact(folder, 'LOG');
  },
);

guarantee(
  'a table opens beside a log, and keeps it',
  { without: 'local-store-replays-logs' },
  async (library) => {
    const folder = makeFolder();
    await (await library.LocalEngine.open(folder)).close();
    writeFileSync(join(folder, '20261231.log'), TEXT);
    await (await library.LocalEngine.open(folder)).close();
    return isIntact(folder, '20261231.log');
  },
);

test.each(['20261231.log', 'notes.txt', 'CURRENT'])('a folder with %s is refused', async (name) => {
  const directory = makeFolder(name);
  await expect(startLocalTable({ directory })).rejects.toMatchObject({
    code: 'invalid-argument',
    message: expect.stringContaining(`such as '${name}'`),
  });
  expect(readdirSync(directory)).toEqual([name]);
});

test.each([[['.gitkeep']], [['LOCK', 'LOG', 'MANIFEST-000001']]])(
  'a table starts in a volume with %j',
  async (names) => {
    const directory = makeFolder(...names);
    mkdirSync(join(directory, 'lost+found'));
    await using _local = await startLocalTable({ directory });
    expect(readdirSync(directory)).toContain('CURRENT');
  },
);
