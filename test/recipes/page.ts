import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryFolder } from '../support/system/temporary-folder.ts';

/** Writes a page that lasts until the end of the test, and returns its path. */
export function writePage(markdown: string): string {
  const folder = temporaryFolder();
  const path = join(folder, 'page.md');
  writeFileSync(path, markdown);
  return path;
}
