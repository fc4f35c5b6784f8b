import type { Mutant } from '../mutant.ts';

/** Bugs in transactions. */
export const TRANSACTION_MUTANTS = [
  {
    name: 'transaction-counts-versions',
    realBug: 'the version is a counter, which repeats after the item was deleted and recreated',
    file: 'lib/transaction/statements.ts',
    find: '{ S: commit.version }',
    replace: '{ S: String(Number(seen?.item?.[VERSION]?.S ?? 0) + 1) }',
  },
  {
    name: 'transaction-marker-overwritten',
    realBug: 'a copy of the request arrives after the end, and takes effect again',
    file: 'lib/transaction/rows.ts',
    find: "return { kind: 'put', table, item, ...isStill(seen, key) } as const;",
    replace: "return { kind: 'put', table, item } as const;",
  },
  {
    name: 'transaction-marker-per-attempt',
    realBug: 'a copy of the first attempt takes effect in addition to the second',
    file: 'lib/transaction/call.ts',
    find: 'const marker = this.#marker.put(',
    replace: 'const marker = new Marker(runtime, `$' + '{this.#id}$' + '{ending.attempt}`).put(',
  },
  {
    name: 'transaction-lone-write-without-marker',
    realBug: 'the update of a single item has no marker, so a repeated request counts twice',
    file: 'lib/transaction/call.ts',
    find: 'const wasOpen = this.#isOpen;',
    replace: `const wasOpen = this.#isOpen;
    if (isLoneWrite(rows)) return writeAlone(runtime, statements[0], this.#id);`,
  },
  {
    name: 'transaction-error-before-closing',
    realBug: 'the caller gets an error, and then a late copy takes effect',
    file: 'lib/transaction/call.ts',
    find: 'committed = await this.#close(error);',
    replace: '',
  },
  {
    name: 'transaction-key-left-open',
    realBug: 'the request of a process that died takes effect after a later call has failed',
    file: 'lib/transaction/call.ts',
    find: 'this.#isOpen = key !== undefined;',
    replace: 'this.#isOpen = false;',
  },
  {
    name: 'transaction-reads-not-validated',
    realBug: 'the function sees half of another transaction, and its result goes to the caller',
    file: 'lib/transaction/call.ts',
    find: 'return changed === undefined;',
    replace: 'return true;',
  },
  {
    name: 'transaction-single-read-believed',
    realBug:
      'a single read returns an item as it was before a transaction that has already committed',
    file: 'lib/transaction/call.ts',
    find: 'if (read.length === 0) return true;',
    replace: 'if (read.length <= 1) return true;',
  },
  {
    name: 'transaction-lost-response-is-refusal',
    realBug:
      'a write with a lost response took effect, is refused when repeated, and is then done again',
    file: 'lib/transaction/requests.ts',
    find: 'if (result.isInDoubt) throw',
    replace: 'if (false) throw',
  },
  {
    name: 'transaction-unversioned-not-compared',
    realBug: 'an item without a version is written although others have changed it meanwhile',
    file: 'lib/transaction/call.ts',
    find: 'return isSame && !lacksVersion(row);',
    replace: 'return !lacksVersion(row);',
  },
  {
    name: 'transaction-values-not-compared',
    realBug: 'an update by a program that knows nothing of versions is overwritten',
    file: 'lib/transaction/call.ts',
    find: '#comparesValues = true;',
    replace: '#comparesValues = false;',
  },
  {
    name: 'transaction-erases-fence',
    realBug: 'a put drops the fencing token, so a stale holder is accepted again',
    file: 'lib/transaction/fences.ts',
    find: 'kept[name] = token;',
    replace: '',
  },
  {
    name: 'transaction-misses-fenced-write',
    realBug: 'a fenced write leaves the version alone, so a transaction misses what it added',
    file: 'lib/hold/fence.ts',
    find: 'const input = withoutVersion(given);',
    replace: 'const input = given;',
  },
] as const satisfies readonly Mutant[];
