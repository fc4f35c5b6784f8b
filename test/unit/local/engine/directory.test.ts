import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { startLocalTable } from '../../../../lib/local/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { temporaryFolder } from '../../../support/system/temporary-folder.ts';

const SUBFOLDER = 'holdfast-store';
const TEXT = 'a day of orders\n';

function makeFolder(...names: readonly string[]): string {
  const folder = temporaryFolder();
  for (const name of names) writeFileSync(join(folder, name), TEXT);
  return folder;
}

function isIntact(folder: string, name: string): boolean {
  if (!readdirSync(folder).includes(name)) return false;
  return readFileSync(join(folder, name), 'utf8') === TEXT;
}

/** Makes a directory whose subfolder has a file already. */
function makeSubfolder(name: string): { readonly directory: string; readonly folder: string } {
  const directory = makeFolder();
  const folder = join(directory, SUBFOLDER);
  mkdirSync(folder);
  writeFileSync(join(folder, name), TEXT);
  return { directory, folder };
}

guarantee(
  "a subfolder of the user's keeps its files",
  { without: 'local-store-among-other-files' },
  async (library) => {
    const { directory, folder } = makeSubfolder('LOG');
    await library.LocalEngine.open(directory).then((engine) => engine.close(), String);
    return isIntact(folder, 'LOG');
  },
);

guarantee(
  'a new table keeps a log that is written while it runs',
  { without: 'local-store-without-subfolder' },
  async (library) => {
    const directory = makeFolder();
    const engine = await library.LocalEngine.open(directory);
    writeFileSync(join(directory, '1.log'), TEXT);
    const TableName = 'data';
    await engine.respond('CreateTable', {
      TableName,
      BillingMode: 'PAY_PER_REQUEST',
      KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
      AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    });
    // After every 4 MB, the store deletes the journals that it no longer needs.
    const Item = { id: { S: 'a' }, text: { S: 'x'.repeat(300_000) } };
    for (let count = 0; count < 32; count += 1)
      await engine.respond('PutItem', { TableName, Item });
    await engine.close();
    return isIntact(directory, '1.log');
  },
);

guarantee(
  'a store without a subfolder opens beside a log, and keeps it',
  { without: 'local-store-replays-logs' },
  async (library) => {
    const directory = makeFolder();
    await (await library.LocalEngine.open(directory)).close();
    const folder = join(directory, SUBFOLDER);
    writeFileSync(join(folder, '20261231.log'), TEXT);
    await (await library.LocalEngine.open(folder)).close();
    expect(readdirSync(folder)).not.toContain(SUBFOLDER);
    return isIntact(folder, '20261231.log');
  },
);

test("a table starts among the user's files, and finds its store again", async () => {
  const names = ['1.log', 'CURRENT', 'LOG', 'notes.txt'];
  const directory = makeFolder(...names);
  await (await startLocalTable({ directory })).stop();
  await (await startLocalTable({ directory })).stop();
  expect(readdirSync(directory).sort()).toEqual([...names, SUBFOLDER].sort());
  expect(names.filter((name) => !isIntact(directory, name))).toEqual([]);
});

test.each(['20261231.log', 'CURRENT'])('a subfolder with %s is refused', async (name) => {
  const { directory, folder } = makeSubfolder(name);
  await expect(startLocalTable({ directory })).rejects.toMatchObject({
    code: 'invalid-argument',
    message: expect.stringContaining(`such as '${name}'`),
  });
  expect(readdirSync(folder)).toEqual([name]);
});

test('a table starts after a first start that was killed', async () => {
  const { directory, folder } = makeSubfolder('LOCK');
  for (const name of ['LOG', 'MANIFEST-000001', '.DS_Store'])
    writeFileSync(join(folder, name), TEXT);
  await using _local = await startLocalTable({ directory });
  expect(readdirSync(folder)).toContain('CURRENT');
});
