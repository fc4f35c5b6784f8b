import { bundle } from '../../../scripts/bundle.mjs';

/** Bundler options for the fast replacements of platform classes. */
export const QUICK = { inject: ['test/simulation/fast-platform/platform.ts'] } as const;

/** Bundles a program with the fast replacements. Returns its path. */
export function quickBundle(entry: string): Promise<string> {
  return bundle(entry, { output: `quick/${entry.replace(/\.ts$/, '.mjs')}`, ...QUICK });
}
