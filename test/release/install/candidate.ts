import { VERSION } from '../../../lib/core/util/copies.ts';

/** How the manual names the tarball in a project's folder. */
export const TARBALL = `./holdfast-${VERSION}.tgz`;
/** A command that installs packages, with its continued lines. */
const INSTALL_COMMAND = /\bp?npm (install|i|add) (\\\n|[^\n&;|#])*/g;
const REGISTRY_PACKAGE = /(?<=\s)(['"]?)holdfast(@\S+)?\1(?=\s|$)/g;

/**
 * Returns the manual's script so that it installs the tarball in its folder, even if the manual
 * names the package on npm. That package is an earlier release, or somebody else's.
 *
 * @throws if the script installs Holdfast in neither form
 */
export function withCandidate(script: string): string {
  const changed = script.replace(INSTALL_COMMAND, (command) =>
    command.replace(REGISTRY_PACKAGE, TARBALL),
  );
  if (changed.match(INSTALL_COMMAND)?.some((command) => command.includes(TARBALL))) return changed;
  throw new Error(`These commands install neither ${TARBALL} nor holdfast:\n${script}`);
}
