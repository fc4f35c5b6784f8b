import type { Mutant } from '../mutant.ts';

export const LOCAL_MUTANTS = [
  {
    name: 'local-requests-at-once',
    realBug: 'a request changes an item between the read and the write of another one',
    file: 'lib/local/local-engine.ts',
    find: 'await this.#requests.run(() =>',
    replace: 'await (async (work: () => Promise<Message>) => work())(() =>',
  },
  {
    name: 'local-writes-one-by-one',
    realBug: 'a transaction is stored write by write, and the process dies in the middle',
    file: 'lib/local/local-engine.ts',
    find: 'await this.#dynalite.store.db.batch(writes);',
    // With a pause, so that a kill can hit it in the middle.
    replace:
      'for (const write of writes) { await this.#dynalite.store.db.batch([write]); ' +
      'await new Promise((goOn) => setTimeout(goOn, 1)); }',
  },
  {
    name: 'local-sequence-not-stored',
    realBug: "an item's sequence numbers fall after a restart with an earlier time",
    file: 'lib/local/sequence-numbers.ts',
    find: 'stored > time ? stored : time',
    replace: 'time',
  },
] as const satisfies readonly Mutant[];
