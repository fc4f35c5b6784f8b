/** Finds words about earlier releases, which only the changelog and the upgrade steps may have. */
import { readFileSync } from 'node:fs';
import { VERSION } from '../../../lib/core/util/copies.ts';

const CHANGELOG = readFileSync('CHANGELOG.md', 'utf8');

/** An "earlier release of the SDK" is another product's. */
const UNNAMED_RELEASE = /\b(earlier|older|previous)\s+releases?\b(?!\s+of\s+the\b)/i;

/**
 * Tells whether a text speaks of an earlier release, or names a candidate, a version of the
 * changelog, or 0.1.0, its predecessor. The name of today's tarball doesn't count.
 */
export function hasHistory(whole: string, changelog = CHANGELOG): boolean {
  const text = whole.replaceAll(`holdfast-${VERSION}.tgz`, '');
  const versions = text.match(/(?<![@.\d])\d+\.\d+\.\d+[\w-]*/g) ?? [];
  const isRelease = (version: string) =>
    version === '0.1.0' || changelog.includes(`\n## ${version} `);
  return /\brc\.\d/.test(text) || UNNAMED_RELEASE.test(text) || versions.some(isRelease);
}

/** Returns the doc comments of a declaration file that have history, each as one line. */
export function findHistoryInComments(declarations: string): string[] {
  return (declarations.match(/\/\*\*.*?\*\//gs) ?? [])
    .map((comment) => comment.replace(/\n\s*\* /g, ' '))
    .filter((comment) => hasHistory(comment));
}
