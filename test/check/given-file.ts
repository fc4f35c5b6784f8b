/** Turns paths from users and from reports into the form that git and the choice of tests use. */
import { existsSync, realpathSync, statSync } from 'node:fs';
import { isAbsolute, relative, resolve, sep } from 'node:path';

export type GivenFile =
  | { readonly kind: 'found'; readonly path: string }
  | { readonly kind: 'refused'; readonly reason: string };

export interface Folders {
  /** The top of the repository. */
  readonly root: string;
  /** Where the user has typed the path. */
  readonly current: string;
}

/** Finds a file by an absolute path, or by one from either folder. A backslash counts as a slash. */
export function findGivenFile(text: string, { root, current }: Folders): GivenFile {
  const found = [current, root]
    .map((folder) => resolve(folder, text.replaceAll('\\', '/')))
    .find((candidate) => existsSync(candidate));
  if (found === undefined) return refused(`There is no file '${text}'.`);
  if (statSync(found).isDirectory()) return refused(`'${text}' is a folder.`);
  // The real path has no links, and the stored case of each letter where the system ignores case.
  const path = pathInRepository(realpathSync.native(found), realpathSync.native(root));
  // On Windows, a path on another drive stays absolute.
  if (path.startsWith('../') || isAbsolute(path)) {
    return refused(`'${text}' is outside the repository.`);
  }
  return { kind: 'found', path };
}

/** Returns the path from the top of the repository, with slashes on every system. */
export function pathInRepository(path: string, root: string): string {
  return relative(root, path).replaceAll(sep, '/');
}

function refused(fault: string): GivenFile {
  const advice = 'Give the path of a file of the repository, such as lib/naming/sequence.ts.';
  return { kind: 'refused', reason: `${fault} ${advice}` };
}
