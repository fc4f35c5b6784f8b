/**
 * Lets a release write its dump, which is then committed and never changed:
 *
 *   npm run dump -- 1.0.0 v1.0.0
 */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findCommit } from '../../support/git/commits.ts';
import { type Contents, FORMAT_0_RELEASE, pathOfDump, writeDump } from './dump.ts';
import { writeFormat0 } from './format-0/write.ts';
import { loadRelease } from './load-release.ts';
import { writeDirectory } from './local-directory.ts';
import { writeFeatures } from './scenes.ts';

const [release, revision, ...others] = process.argv.slice(2);
if (release === undefined || revision === undefined || others.length > 0) {
  refuse('usage: npm run dump -- <version> <tag or commit>');
}
const path = pathOfDump(release);
if (existsSync(path)) refuse(`${path} exists, and a dump is never rewritten.`);
const commit = findCommit(revision);
const loaded = loadRelease(commit);
if (loaded.version !== release) refuse(`${revision} has the version ${loaded.version}.`);
writeDump({ release, commit, ...(await writeContents(release)) });
console.log(`Wrote ${path}.`);
// The release's processes are still at work.
process.exit(0);

async function writeContents(version: string): Promise<Contents> {
  if (version === FORMAT_0_RELEASE) return { ...(await writeFormat0(loaded)), files: {} };
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-dump-'));
  process.on('exit', () => rmSync(directory, { recursive: true, force: true }));
  const rows = await writeFeatures(loaded, version);
  return { ...rows, files: await writeDirectory(loaded, directory) };
}

function refuse(message: string): never {
  console.error(message);
  process.exit(2);
}
