import type { Library } from '../../mutation/load.ts';
import * as today from '../../mutation/surface.ts';
import { type Built, forgetOtherCopies, loaderOf } from '../recorder.ts';

/** A release, the baseline, or the working tree. */
export type Version = Built | 'today';

/** Scenarios to run on two versions. */
export interface Comparison {
  readonly ids: readonly string[];
  readonly from: Built;
  readonly to: Version;
}

const libraries = new Map<Version, Library>([['today', today]]);

export async function libraryOf(version: Version): Promise<Library> {
  const known = libraries.get(version);
  if (known !== undefined) return known;
  forgetOtherCopies();
  const library = await loaderOf(version as Built)();
  libraries.set(version, library);
  return library;
}
