import type { Mutant } from '../mutant.ts';

const ROWS = 'lib/config/rows.ts';
const CHAIN = 'lib/config/chain.ts';
const PUBLISH = 'lib/config/publish.ts';

/** Bugs that lose or mix up versions of a configuration, or show them to the wrong processes. */
export const CONFIG_MUTANTS = [
  {
    name: 'version-named-by-number',
    realBug: 'read the number, add one, write: two concurrent publishers write the same version',
    file: ROWS,
    // biome-ignore lint/suspicious/noTemplateCurlyInString: the text of the source
    find: '`${numberPrefix(version)}#${id}`',
    replace: 'numberPrefix(version)',
  },
  {
    name: 'head-moved-back',
    realBug: 'the pointer is written without a condition, and a late write restores an old version',
    file: ROWS,
    find: "'#revision = :seen AND #id = :id'",
    replace: "'#revision >= :seen AND (#id = :id OR #id <> :id)'",
  },
  {
    name: 'head-begun-twice',
    realBug: 'the first version is written without a condition, and replaces a concurrent one',
    file: ROWS,
    find: "const IS_FIRST = 'attribute_not_exists(#revision)';",
    replace: "const IS_FIRST = 'attribute_not_exists(#revision) OR #revision = #revision';",
  },
  {
    name: 'head-known-by-revision',
    realBug: 'a document is removed and recreated, and a late request matches its revision',
    file: ROWS,
    find: "'#revision = :seen AND #id = :id'",
    replace: "'#revision = :seen AND (#id = :id OR #id <> :id)'",
  },
  {
    name: 'version-compacted-under-a-rollout',
    realBug: 'only the newest versions are kept, and an abort needs one that was removed',
    file: ROWS,
    find: 'rollout?.from.version ?? version',
    replace: 'version',
  },
  {
    name: 'report-taken-back',
    realBug: 'a late report replaces a newer one, and processes seem to have the new version',
    file: ROWS,
    find: "'attribute_not_exists(#at) OR #at < :at'",
    replace: "'attribute_not_exists(#at) OR #at <> :at'",
  },
  {
    name: 'version-acknowledged-before-the-head',
    realBug: 'publishing returns before the pointer is written, and a crash loses the version',
    file: PUBLISH,
    find: 'head = await chain.moveHead(head, next.head);',
    replace:
      'void chain.moveHead(head, next.head).catch(() => {}); head = { ...next.head, revision: 1 };',
  },
  {
    name: 'version-number-taken-for-proof',
    realBug:
      'the head has our version number, so we assume that we published it, but another process did',
    file: PUBLISH,
    find: 'return head.id === version.id;',
    replace: 'return true;',
  },
  {
    name: 'version-overtaken-taken-for-lost',
    realBug: 'the response was lost, others have built on our version, and we publish it again',
    file: PUBLISH,
    find: 'if (published !== undefined) return published.id === version.id;',
    replace: 'return false;',
  },
  {
    name: 'version-lost-taken-for-published',
    realBug: 'a row that was written but never published is treated as a version',
    file: CHAIN,
    find: 'before.find(({ id }) => id === row.parent)',
    replace: 'before[0]',
  },
  {
    name: 'read-without-schema',
    realBug: 'only publishers validate, so another release of the program reads invalid values',
    file: 'lib/config/replica.ts',
    find: 'const result = await validate(this.#schema, JSON.parse(document));',
    replace: 'const result = { value: JSON.parse(document), issues: undefined };',
  },
  {
    name: 'watch-jumps-over-holes',
    realBug: 'a watcher reports the versions that are there, and does not notice removed ones',
    file: 'lib/config/watch.ts',
    find: 'if (version.parent !== place.id) break;',
    replace: '',
  },
  {
    name: 'cursor-of-any-document',
    realBug: 'a cursor is just a number, so one of another document skips versions of this one',
    file: 'lib/config/watch.ts',
    find: "kind === 'config' && ofNamespace === namespace && ofName === name;",
    replace: "kind === 'config' && ofNamespace !== undefined && ofName !== undefined;",
  },
  {
    name: 'rollout-side-by-time',
    realBug: 'each request draws its version, so a user switches back and forth',
    file: 'lib/config/rollout.ts',
    find: '100 * shareOf(id, unit) < percent',
    replace: '100 * shareOf(String(nowMs), unit) < percent',
  },
  {
    name: 'rollout-side-forgotten',
    realBug: 'a pause that arrives late sends processes back to the old version',
    file: 'lib/config/rollout.ts',
    find: 'if (hasChangedOver) return newest;',
    replace: '',
  },
  {
    name: 'rollout-progress-forgotten',
    realBug: "a thawed function doesn't know the table's time, and sends users to the old version",
    file: 'lib/config/replica.ts',
    find: 'versionFor(view.head, unit, this.#tableMs(view.head))',
    replace: 'versionFor(view.head, unit, this.chain.runtime.client.time.known()?.earliest)',
  },
  {
    name: 'rollout-aborted-counts',
    realBug: 'going back one number finds a version whose rollout was aborted',
    file: 'lib/config/rollout.ts',
    find: 'return replaces ?? from ??',
    replace: 'return',
  },
] as const satisfies readonly Mutant[];
