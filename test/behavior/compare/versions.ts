import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { Library } from '../../mutation/load.ts';
import * as today from '../../mutation/surface.ts';
import { type Built, folderOf } from '../intended/baseline.ts';
import { forgetOtherCopies, loadPackage } from '../recorder.ts';

/** A release, a commit, the baseline, or the working tree. */
export type Version = Built | 'today';

export interface Pair {
  readonly from: Built;
  readonly to: Version;
}

/** Scenarios to run on two versions. */
export interface Comparison extends Pair {
  readonly ids: readonly string[];
}

const libraries = new Map<Version, Library>([['today', today]]);

/** Entry points that only the comparison runs. The oldest releases lack one. */
const INTEGRATIONS = ['/openfeature', '/web-adapter'];

function loadWithIntegrations(folder: string): Library {
  const require = createRequire(join(folder, 'package.json'));
  const { exports } = require('./package.json');
  const entries = INTEGRATIONS.filter((entry) => `.${entry}` in exports);
  return Object.assign(loadPackage(folder), ...entries.map((entry) => require(`holdfast${entry}`)));
}

export async function libraryOf(version: Version): Promise<Library> {
  const known = libraries.get(version);
  if (known !== undefined) return known;
  forgetOtherCopies();
  const library = loadWithIntegrations(folderOf(version as Built));
  libraries.set(version, library);
  return library;
}
