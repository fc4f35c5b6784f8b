/** Keeps the store, which is LevelDB, away from files that are not its own. */

import { closeSync, existsSync, openSync, readdirSync, readSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { InvalidArgumentError } from '../../core/util/errors.ts';
import { escapeName } from '../../core/util/escape.ts';

/** The store touches none of these, and a repository or a mounted volume may need them. */
const IGNORED = /^(\..*|lost\+found)$/;
/** What a first start has written before `CURRENT`, if it was killed or the disk was full. */
const FIRST_FILES = /^(LOCK|LOG|LOG\.old|MANIFEST-000001|000001\.dbtmp)$/;
/** The store replays and then deletes each file of this form, such as `20261231.log`. */
const JOURNAL = /^\d+\.log$/;
/** A journal begins with a checksum, a length, and the type of a record. Text has no such byte. */
const RECORD_TYPE = { offset: 6, max: 4 };

/**
 * Calls `open` if the directory is missing, is empty, or holds a store.
 *
 * @throws InvalidArgumentError if it has other files and no store
 */
export async function openInDirectory<Store>(
  directory: string,
  open: () => Promise<Store>,
): Promise<Store> {
  const names = listNames(directory).filter((name) => !IGNORED.test(name));
  const hasStore = names.includes('CURRENT') && names.some((name) => /^MANIFEST-\d+$/.test(name));
  const other = names.find((name) => !(names.includes('LOCK') && FIRST_FILES.test(name)));
  if (!hasStore && other !== undefined) {
    const message =
      `'${escapeName(directory)}' has other files, such as '${escapeName(other)}', which the ` +
      'local table could delete: choose a new or empty folder for its data';
    throw new InvalidArgumentError('directory', 'an empty folder', directory, message);
  }
  // Only opening looks for journals, so a user's logs beside a store step aside until then.
  const logs = names
    .filter((name) => JOURNAL.test(name))
    .map((name) => join(directory, name))
    .filter((path) => isText(path) && !existsSync(`${path}.kept`));
  for (const path of logs) renameSync(path, `${path}.kept`);
  try {
    return await open();
  } finally {
    for (const path of logs) renameSync(`${path}.kept`, path);
  }
}

function listNames(directory: string): readonly string[] {
  try {
    return readdirSync(directory);
  } catch {
    // The store creates a missing directory, and reports every other problem.
    return [];
  }
}

function isText(path: string): boolean {
  const file = openSync(path, 'r');
  try {
    const type = Buffer.alloc(1);
    readSync(file, type, 0, 1, RECORD_TYPE.offset);
    return type.readUInt8() > RECORD_TYPE.max;
  } finally {
    closeSync(file);
  }
}
