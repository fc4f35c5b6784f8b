import { createRequire } from 'node:module';

/** The package has no types of its own. */
const semver: {
  rcompare(a: string, b: string): number;
  satisfies(version: string, range: string): boolean;
  prerelease(version: string): unknown[] | null;
} = createRequire(import.meta.url)('semver');

/** A version of a package, as the registry describes it. */
export interface Published {
  readonly version: string;
  readonly engines?: { readonly node?: string };
  readonly deprecated?: string;
}

/**
 * Returns the newest release that supports a version of Node, such as `26.0.0`.
 *
 * @throws Error if there is none
 */
export function newestFor(node: string, published: readonly Published[]): string {
  const [newest] = published
    .filter(({ version, deprecated }) => !deprecated && semver.prerelease(version) === null)
    .filter(({ engines }) => semver.satisfies(node, engines?.node ?? '*'))
    .map(({ version }) => version)
    .sort(semver.rcompare);
  if (newest === undefined) throw new Error(`No release supports Node ${node}.`);
  return newest;
}
