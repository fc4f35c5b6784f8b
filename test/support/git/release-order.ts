import { RELEASES, type Release } from './releases.ts';

/** Compares by position, because rc.10 would come before rc.9 as text. */
export function isOlder(release: Release, other: Release): boolean {
  return RELEASES.indexOf(release) < RELEASES.indexOf(other);
}
