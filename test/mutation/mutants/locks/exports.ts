import type { Mutant } from '../../mutant.ts';

export const LOCKS_EXPORTS_MUTANTS = [
  {
    name: 'export-adopted-under-its-token',
    realBug: 'exported permits keep their token, so nothing tells the adopter from the exporter',
    file: 'lib/locks/exports/adopt.ts',
    find: 'const entry = { ...proposed, token };',
    replace: 'const entry = { ...proposed, token: from.token }; seen = { ...seen, free: 1 };',
  },
  {
    name: 'failed-adoption-left-behind',
    realBug: 'an adoption without a response uses up the export, and holds the lock for no one',
    file: 'lib/locks/exports/adopt.ts',
    find: 'undoMoves(this.#row, this.#sent)',
    replace: 'undoMoves(this.#row, [])',
  },
  {
    name: 'spent-adoption-accepted',
    realBug: 'an adopter gets what a late response has left of its lease',
    file: 'lib/locks/exports/adopt.ts',
    find: 'RETAKES_MAX = 2',
    replace: 'RETAKES_MAX = 0',
  },
  {
    name: 'retry-meets-its-own-adoption',
    realBug: 'a retry of adopt() is told that the export is gone, though its own attempt has it',
    file: 'lib/locks/exports/adopt.ts',
    find: 'await this.#undoEarlier();',
    replace: '',
  },
  {
    name: 'borrower-shortens-the-export',
    realBug: "a stranger gets the lock of a valid export once a crashed borrower's lease is over",
    file: 'lib/locks/exports/adopt.ts',
    find: 'Math.max(reservedUntil, entry.until)',
    replace: 'entry.until',
  },
  {
    name: 'adoption-depends-on-the-whole-row',
    realBug: 'adopters of different permits refuse each other until their functions time out',
    file: 'lib/locks/exports/adopt.ts',
    find: 'return moveEntry(row.address, attempt, this.#now);',
    replace:
      'const text = moveEntry(row.address, attempt, this.#now);' +
      "const values = { ...text.values, ':row': { N: String(seen.revision) } };" +
      "return { ...text, values, condition: text.condition + ' AND revision = :row' };",
  },
  {
    name: 'export-from-stepped-clock',
    realBug: 'the wall clock steps during an export, which then lasts too long or too short',
    file: 'lib/locks/exports/export-moves.ts',
    find: "if ('failure' in reply || !client.time.isKnown) {",
    replace: "if ('failure' in reply) {",
  },
  {
    name: 'late-write-not-cancelled',
    realBug: 'an adoption arrives after its cleanup, and holds the lock for no one',
    file: 'lib/locks/exports/export-rows.ts',
    find: 'SET #from.#token = :seen + :one, ',
    replace: 'SET ',
  },
  {
    name: 'ended-export-restored',
    realBug: 'an adopter that an operator has ended puts its export back',
    file: 'lib/locks/exports/export-rows.ts',
    find: "'attribute_exists(#from) AND attribute_not_exists(#from.isEnding) '",
    replace: "'attribute_exists(#from) '",
  },
  {
    name: 'restored-export-backdates-the-turn',
    realBug: 'a borrower outlasts its export, and all waiters seem to have missed their turn',
    file: 'lib/locks/exports/export-rows.ts',
    find: 'revision = revision + :one, changedAt = :now, event = :event REMOVE #from',
    replace: 'revision = revision + :one, event = :event REMOVE #from',
  },
  {
    name: 'released-export-restored',
    realBug: 'the undo of a failed adoption brings back an export that was released meanwhile',
    file: 'lib/locks/exports/export-rows.ts',
    find: "'AND attribute_not_exists(#from.isReleased)'",
    replace: "''",
  },
  {
    name: 'late-adoption-takes-again',
    realBug: 'a late copy of an adoption takes the export after its borrower has put it back',
    file: 'lib/locks/exports/export-rows.ts',
    find: "'#from.#token = :seen AND '",
    replace: "'#from.#token >= :seen AND '",
  },
  {
    name: 'bound-borrower-counts-as-dead',
    realBug: 'a borrower binds its entry after another process has read it, and loses the export',
    file: 'lib/locks/exports/export-rows.ts',
    find: '#from.#session = :session',
    replace: '#from.#session <> :session OR #from.#session = :session',
  },
  {
    name: 'export-adopted-again',
    realBug: 'a message that is delivered twice adopts the lock twice',
    file: 'lib/locks/exports/export-state.ts',
    find: "return { kind: 'adopted', entry };",
    replace: "return { kind: 'reserved', entry };",
  },
  {
    name: 'export-taken-from-live-adopter',
    realBug: 'a retried step adopts an export while the first attempt is still working',
    file: 'lib/locks/exports/export-state.ts',
    find: '{ ...entry, until: Number(until) }',
    replace: '{ ...entry, until: Number(until), session: undefined }',
  },
  {
    name: 'export-dies-with-its-borrower',
    realBug: 'after a borrower has crashed, the export counts as over long before its end',
    file: 'lib/locks/exports/export-state.ts',
    find: '(await isDead(entry))',
    replace: '(isBorrower || (await isDead(entry)))',
  },
  {
    name: 'export-keeps-its-session',
    realBug: 'an exported lock is still renewed by the session of its exporter',
    file: 'lib/locks/exports/portable.ts',
    find: 'return moveEntry(row.address, move, now);',
    replace:
      'const text = moveEntry(row.address, move, now);' +
      'const entry = Object.values(text.values).find((value) => value.M);' +
      'if (from.session) entry.M.session = { S: from.session };' +
      'return text;',
  },
  {
    name: 'exporter-keeps-its-lease',
    realBug: 'a hold outlives its shorter export when the response is lost',
    file: 'lib/locks/exports/portable.ts',
    find: 'hold.state.endAsConverted();',
    replace: '',
  },
  {
    name: 'failed-export-left-behind',
    realBug: 'an export arrives after its call has failed, and holds the lock for no one',
    file: 'lib/locks/exports/portable.ts',
    find: 'if (!(await undoMoves(row, sent))) return false;',
    replace: 'return true;',
  },
] as const satisfies readonly Mutant[];
