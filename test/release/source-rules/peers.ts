import { type Finding, finding, isProduct, type SourceFile } from './source.ts';

/**
 * Finds packages that the library imports but does not declare as peers. They may be installed by
 * accident, as a dependency of another package, but strict package managers don't find them.
 */
export function checkPeers(files: readonly SourceFile[], peers: readonly string[]): Finding[] {
  return files
    .filter(({ path }) => isProduct(path))
    .flatMap((file) =>
      file.imports
        .filter(({ target, specifier }) => target === undefined && !specifier.startsWith('node:'))
        .filter(({ specifier }) => !peers.includes(packageOf(specifier)))
        .map(({ specifier, start }) => finding(file, start, `${specifier} is not a declared peer`)),
    );
}

function packageOf(specifier: string): string {
  return specifier
    .split('/')
    .slice(0, specifier.startsWith('@') ? 2 : 1)
    .join('/');
}
