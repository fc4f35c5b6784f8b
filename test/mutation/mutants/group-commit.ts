import type { Mutant } from '../mutant.ts';

/** Bugs in committing several transactions together. */
export const GROUP_COMMIT_MUTANTS = [
  {
    name: 'batch-keeps-writes-of-an-error',
    realBug: 'the writes of an input that has thrown are committed with the others',
    file: 'lib/transaction/batch.ts',
    find: 'this.#readsOf(run)',
    replace: 'run.effects.rows',
  },
  {
    name: 'batch-drops-reads-of-an-error',
    realBug: 'an input is refused for what it has read, although that was out of date',
    file: 'lib/transaction/batch.ts',
    find: 'this.#readsOf(run)',
    replace: '[]',
  },
  {
    name: 'batch-shares-rows',
    realBug: 'an input changes the rows of earlier ones in place, and then throws',
    file: 'lib/transaction/draft.ts',
    find: 'this.#keep({ ...earlier })',
    replace: 'this.#keep(earlier)',
  },
  {
    name: 'batch-reports-a-clash',
    realBug: "an input fails because its step can't follow that of another input",
    file: 'lib/transaction/batch-builder.ts',
    find: 'draft.hasClash ?',
    replace: 'false ?',
  },
  {
    name: 'batch-leaves-an-error-open',
    realBug: 'an input is refused, and then a late request with its key commits',
    file: 'lib/transaction/batch.ts',
    find: 'this.#endings.set(intent,',
    replace: "if (run.kind === 'returned') this.#endings.set(intent,",
  },
  {
    name: 'batch-has-one-marker',
    realBug: 'only the first key of a commit is recorded, so the others take effect again',
    file: 'lib/transaction/batch.ts',
    find: 'this.#endings.set(intent,',
    replace: 'if (this.#endings.size === 0) this.#endings.set(intent,',
  },
  {
    name: 'batch-erases-a-fence',
    realBug: 'a put replaces the token that an earlier input of its commit has written',
    file: 'lib/transaction/batch.ts',
    find: 'Object.keys(kept).length > 0',
    replace: 'false',
  },
  {
    name: 'batch-shares-a-release',
    realBug: 'a later input still guards a hold that an earlier one has released',
    file: 'lib/transaction/batch.ts',
    find: 'run.effects.endings.length > 0',
    replace: 'false',
  },
  {
    name: 'batch-repeats-an-error',
    realBug: 'after a lost response, an input that was refused runs again behind later ones',
    file: 'lib/transaction/group-commit.ts',
    find: 'batch.isFoundApplied',
    replace: 'false',
  },
  {
    name: 'batch-abandoned-in-doubt',
    realBug: 'a call that is aborted during its commit never runs the callbacks of that commit',
    file: 'lib/transaction/group-commit.ts',
    find: 'const witness = this.#witness;',
    replace: 'const witness = undefined;',
  },
] as const satisfies readonly Mutant[];
