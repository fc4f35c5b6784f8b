/** Builds the baseline of the freeze: the latest release, with the patches of `intended/` applied. */
import { execFileSync, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { buildOnce, buildRelease, LATEST_RELEASE } from '../support/git/releases.ts';
import { RECORD_PATH } from './rows.ts';

export interface Patch {
  readonly name: string;
  /** The reason, followed by a diff in git's format. */
  readonly text: string;
}

const FOLDER = 'test/behavior/intended';
/** What the build of the library and the record of behavior read. */
const SOURCES = [
  'package.json',
  'tsconfig.json',
  'scripts',
  'lib',
  'functions',
  'infra',
  RECORD_PATH,
];

export function readIntended(): Patch[] {
  return readdirSync(FOLDER)
    .filter((name) => name.endsWith('.patch'))
    .sort(new Intl.Collator('en', { numeric: true }).compare)
    .map((name) => ({ name, text: readFileSync(join(FOLDER, name), 'utf8') }));
}

/** Returns the folder with the baseline's sources and its `dist/`. */
export function buildBaseline(patches: readonly Patch[] = readIntended()): string {
  const released = buildRelease(LATEST_RELEASE);
  if (patches.length === 0) return released;
  const digest = createHash('sha256').update(JSON.stringify(patches)).digest('hex');
  return buildOnce(`${released}+${digest.slice(0, 12)}`, (cwd) => {
    for (const path of SOURCES) cpSync(join(released, path), join(cwd, path), { recursive: true });
    for (const patch of patches) apply(patch, cwd);
    execFileSync(process.execPath, ['scripts/build-library.mjs', 'dist'], { cwd });
  });
}

function apply({ name, text }: Patch, cwd: string): void {
  if (/^\s*(diff|---) /.test(text)) throw new Error(`${name} must begin with its reason.`);
  // If git finds the repository around this folder, it skips every file and reports success.
  const env = { PATH: process.env.PATH, GIT_CEILING_DIRECTORIES: dirname(cwd) };
  const { status, stderr } = spawnSync('git', ['apply', '--recount'], { cwd, env, input: text });
  if (status !== 0) {
    throw new Error(
      `${name} doesn't apply to ${LATEST_RELEASE}: see ${FOLDER}/README.md.\n${stderr}`,
    );
  }
}
