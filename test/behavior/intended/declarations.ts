/** Finds the intended changes in the history. README.md in this folder says how to declare one. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { addedFiles, findCommit, isAncestor, mainlineOf } from '../../support/git/commits.ts';

/** Has one file for each intended change, with its reason. */
export const DECLARATIONS = 'test/behavior/intended/changes';

/** Two commits that must behave alike. */
export interface Span {
  readonly from: string;
  readonly to: string;
}

/** A history, divided at the commits that may change behavior. */
export interface Division {
  /** The parts of the history that end before an intended change. */
  readonly spans: readonly Span[];
  /** The last intended change, or else the commit where the history begins. */
  readonly baseline: string;
  /** The paths of the declarations that the history has added. */
  readonly declared: readonly string[];
}

/**
 * Divides the history from `release` to `head` at each commit that adds a declaration.
 *
 * @throws if the clone lacks a part of that history
 */
export function divideHistory(release: string, head: string): Division {
  if (isAncestor(release, head)) return divideMainline(findCommit(release), head);
  throw new Error(
    `The history of ${head} doesn't reach the release ${release}. ` +
      'In a shallow clone, run `git fetch --unshallow`. Otherwise rebase onto main.',
  );
}

/** Divides the commits that `head` has and `known` lacks, along their first parents. */
function divideMainline(known: string, head: string): Division {
  const commits = mainlineOf(known, head);
  const spans: Span[] = [];
  const declared: string[] = [];
  let baseline = commits[0]?.parents[0] ?? known;
  for (const { commit, parents } of commits) {
    const [parent = known, ...branches] = parents;
    const added = addedFiles(parent, commit, DECLARATIONS);
    if (added.length === 0) continue;
    // A merge adds the declarations of its branch, and must not excuse that branch's other commits.
    for (const tip of branches) {
      const branch = divideMainline(parent, tip);
      spans.push(...branch.spans, { from: branch.baseline, to: tip });
    }
    spans.push({ from: baseline, to: parent });
    declared.push(...added);
    baseline = commit;
  }
  return { spans, baseline, declared };
}

/** Throws for a declaration in the working tree that has no reason, or no commit in `division`. */
export function checkDeclarations({ declared }: Division): void {
  for (const name of existsSync(DECLARATIONS) ? readdirSync(DECLARATIONS) : []) {
    // A file manager may leave its own files here.
    if (name.startsWith('.')) continue;
    const path = `${DECLARATIONS}/${name}`;
    const refuse = (problem: string) =>
      new Error(`${path} ${problem}: see test/behavior/intended/README.md.`);
    if (readFileSync(path, 'utf8').trim() === '') throw refuse('needs a reason');
    if (declared.includes(path)) continue;
    throw refuse(
      'was added by no commit since the latest release. Commit it together with its change, or ' +
        'delete it if that change is released',
    );
  }
}
