/** Asks git which files differ from `main`. */
import { spawnSync } from 'node:child_process';

export type Changes =
  | {
      readonly kind: 'known';
      readonly base: string;
      readonly paths: readonly string[];
      /** False if no line with an import is new or changed. */
      readonly altersImports: boolean;
    }
  | { readonly kind: 'unknown'; readonly reason: string };

/**
 * Lists the files that differ from the commit where the work has left `main`, whether they are
 * committed or not. A renamed file is listed by both of its names.
 */
export function findChanges(root = '.'): Changes {
  const git = (...words: string[]) => {
    const { status, stdout } = spawnSync('git', words, { cwd: root, encoding: 'utf8' });
    return status === 0 ? stdout : undefined;
  };
  // An unpacked archive can lie inside another project's repository.
  if (git('rev-parse', '--show-prefix')?.trim() !== '') {
    return unknown('git is missing, or this folder is not a repository');
  }

  const branches = git('for-each-ref', '--format=%(refname)', LOCAL_MAIN, 'refs/remotes/*/main');
  const mains = chooseMains(branches?.match(/.+/g) ?? [], git('symbolic-ref', 'HEAD')?.trim());
  if (mains.length === 0) {
    return unknown('there is no branch `main`. Get it with `git fetch origin main:main`');
  }
  // Of several branches, git takes the latest common commit, so a stale one adds no files.
  const base = git('merge-base', 'HEAD', ...mains)?.trim();
  if (base === undefined) {
    const advice = 'In a shallow clone, run `git fetch --unshallow`';
    return unknown(`git finds no commit that this branch shares with \`main\`. ${advice}`);
  }

  const tracked = git('diff', '--name-only', '--no-renames', '-z', base, '--');
  const untracked = git('ls-files', '--others', '--exclude-standard', '-z');
  if (tracked === undefined || untracked === undefined) {
    return unknown('git has failed to list the changed files');
  }
  const paths = new Set(`${tracked}${untracked}`.match(/[^\0]+/g));
  const withImports = git('diff', '--name-only', '--no-renames', `-G${IMPORT}`, base, '--');
  const altersImports = withImports !== '' || untracked !== '';
  return { kind: 'known', base, paths: [...paths].sort(), altersImports };
}

const LOCAL_MAIN = 'refs/heads/main';
const IMPORT = `(from|import|require)[ (]*['"]`;

/** On `main` itself, only a remote can tell which commits are new. */
function chooseMains(mains: readonly string[], current: string | undefined): readonly string[] {
  const others = mains.filter((main) => main !== current);
  return others.length > 0 ? others : mains;
}

function unknown(reason: string): Changes {
  return { kind: 'unknown', reason };
}
