/** Runs every call in every situation, through the public API of the working tree or a release. */
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { RESTARTING } from '../contract/restart-subjects.ts';
import { SUBJECTS } from '../contract/subjects.ts';
import type { Library } from '../mutation/load.ts';
import { forgetWarnings } from '../support/stage/forget-warnings.ts';
import { EXPERIENCED } from './experienced.ts';
import { type Built, folderOf } from './intended/baseline.ts';
import { PROGRAMS, SINGLE_PROGRAMS } from './nested-calls.ts';
import { parseRecord, RECORD_PATH, type Row } from './rows.ts';
import { type Recorded, Scene } from './scene.ts';
import { SITUATIONS, type Situation } from './situations.ts';
import { withWarnings } from './warnings.ts';

type Load = () => Library | Promise<Library>;

type Case = readonly [call: string, subject: Recorded, situation: Situation];

const ENTRY_POINTS = [
  '',
  '/config',
  '/functions',
  '/group',
  '/naming',
  '/once',
  '/rate-limit',
  '/recipes',
  '/schedule',
  '/sharing',
  '/testing',
  '/transaction',
];

function casesOf(subjects: Readonly<Record<string, Recorded>>, situationNames: RegExp): Case[] {
  return Object.entries(subjects).flatMap(([call, subject]) =>
    SITUATIONS.filter(({ name, appliesTo }) => situationNames.test(name) && appliesTo(subject)).map(
      (situation): Case => [call, subject, situation],
    ),
  );
}

const CASES = [
  ...casesOf(SUBJECTS, /./),
  ...casesOf(PROGRAMS, /^free(?!, after close)/),
  ...casesOf(SINGLE_PROGRAMS, /^free$/),
  ...casesOf(EXPERIENCED, /^(free|silent|free, lambda handler awaits)$|^one fault/),
  ...casesOf(RESTARTING, /./),
];

export function loadPackage(folder: string): Library {
  const require = createRequire(join(folder, 'package.json'));
  return Object.assign({}, ...ENTRY_POINTS.map((entry) => require(`holdfast${entry}`)));
}

export function loaderOf(version: Built): Load {
  return () => loadPackage(folderOf(version));
}

/** Copies of one version share state, and the working tree has the version of the latest release. */
export function forgetOtherCopies(): void {
  for (const key of Object.getOwnPropertySymbols(globalThis)) {
    if (key.description?.startsWith('holdfast ')) Reflect.deleteProperty(globalThis, key);
  }
}

/** Plays one case, with only the environment variables of its platform. */
async function play(lib: Library, [call, subject, { name, platform, script }]: Case): Promise<Row> {
  const { env } = process;
  process.env = platform === 'managed' ? { AWS_LAMBDA_MAX_CONCURRENCY: '8' } : {};
  try {
    const mode = platform === 'service' ? 'service' : 'lambda';
    const { result, codes } = await withWarnings(() => new Scene(lib, subject, mode).play(script));
    if (codes.length > 0) forgetWarnings(lib);
    const notes = [result.notes, ...codes].filter(Boolean).join(', ');
    return { ...result, call, situation: name, notes };
  } catch (cause) {
    throw new Error(`The record can't play "${call} | ${name}".`, { cause });
  } finally {
    process.env = env;
  }
}

/** Returns the record of a library, or only the rows of some calls. */
export async function record(load: Load, calls: Pick<RegExp, 'test'> = /./): Promise<Row[]> {
  forgetOtherCopies();
  const lib = await load();
  forgetWarnings(lib);
  const rows: Row[] = [];
  for (const each of CASES) if (calls.test(each[0])) rows.push(await play(lib, each));
  return rows;
}

/**
 * Returns the record of a release, in today's situations. Leaves out the calls that were added
 * later, which are those that the release's own record lacks.
 */
export function recordRelease(release: Built): Promise<Row[]> {
  const path = join(folderOf(release), RECORD_PATH);
  if (!existsSync(path)) return record(loaderOf(release));
  const known = new Set(parseRecord(readFileSync(path, 'utf8')).map(({ call }) => call));
  return record(loaderOf(release), { test: (call) => known.has(call) });
}
