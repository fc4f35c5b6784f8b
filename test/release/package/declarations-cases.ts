import { beforeAll, describe, expect, it } from 'vitest';
import type { Consumer } from './consumer.ts';
import {
  type EntryPoint,
  findUnexportedTypes,
  listMembers,
  readEntryPoints,
} from './declarations.ts';
import { buildHelpers, SCHEMA_TABLES, TRANSACTION_HELPERS, TYPED_TABLES } from './typed-helpers.ts';

/**
 * Classes that another entry point names than the one that exports them. A second export would
 * hide the class from programs that re-export both entry points with `export *`.
 */
const EXPORTED_ELSEWHERE = /: ExactNumber$|^holdfast\/recipes: Slot$/;

const FAKE_ERRORS = `
import { AcquireTimeoutError, HoldEndedError, HoldfastError } from 'holdfast';
import { SlotsFullError } from 'holdfast/naming';
import { OutcomeUnknownError, TransactionConflictError } from 'holdfast/transaction';
export const errors = [
  new HoldfastError('store-unavailable', 'down'),
  new AcquireTimeoutError('report', 1_000, 'web-1'),
  new HoldEndedError('report', 1, 'expired', 'late'),
  new SlotsFullError('ports', 1, []),
  new OutcomeUnknownError('order/7', undefined),
  new TransactionConflictError(3, 'stock'),
];`;

function listUnexported(entries: readonly EntryPoint[]): string[] {
  return entries
    .flatMap((entry) => findUnexportedTypes(entry).map((type) => `${entry.name}: ${type}`))
    .filter((finding) => !EXPORTED_ELSEWHERE.test(finding));
}

function listTagged(entries: readonly EntryPoint[]): string[] {
  return entries.flatMap(listMembers).flatMap(({ path, isHidden }) => (isHidden ? [path] : []));
}

export function describeDeclarations(consumer: () => Consumer): void {
  describe('its declarations', () => {
    let entries: EntryPoint[];

    beforeAll(() => {
      entries = readEntryPoints(consumer().packageFolder);
    });

    it('have no internal or deprecated member', () => {
      const paths = entries.flatMap(listMembers).map(({ path }) => path);
      expect(paths).toContain('Hold.release');
      expect(paths).not.toContain('Config.listen');
      expect(listTagged(entries)).toEqual([]);
    });

    it('export the types that public signatures name, for each entry point by itself', () => {
      expect(listUnexported(entries)).toEqual([]);
    });

    it('are found wrong with a missing export or import, or a deprecated member', () => {
      const broken = readEntryPoints(consumer().packageFolder, (text) =>
        text
          .replace(/^(export type \{ NumberValueLike|import type \{\}).*/gm, '')
          .replace('Reads an item of a type of yours.', '@deprecated'),
      );
      expect(listUnexported(broken)).toEqual(
        expect.arrayContaining(['holdfast/transaction: NumberValueLike', 'holdfast/naming: Hold']),
      );
      expect(listTagged(broken)).toContain('Transaction.get');
    });

    it('let helpers and fakes compile in a project that emits declarations', async () => {
      const programs = [
        TRANSACTION_HELPERS,
        TYPED_TABLES,
        SCHEMA_TABLES,
        FAKE_ERRORS,
        ...entries.map(buildHelpers),
      ];
      const files = Object.fromEntries(programs.map((text, index) => [`typed-${index}.mts`, text]));
      // The control: an internal member is not declared.
      files['internal.mts'] =
        "export const grantOf = (hold: import('holdfast').Hold) => hold.grant;";
      const errors = await consumer().compile(files, ['--declaration', '--skipLibCheck']);
      expect(errors).toEqual([expect.stringMatching(/^internal\.mts.*'grant' does not exist/)]);
    });

    it('name the mistake in a call of a typed table, in a short error', async () => {
      const files = { 'mistakes.mts': TYPED_TABLES.replaceAll('@ts-expect-error', '') };
      const errors = await consumer().compile(files, ['--skipLibCheck']);
      const typos = TYPED_TABLES.split('\n').flatMap((line, index) => {
        const [, name] = /@ts-expect-error '(.+)'$/.exec(line) ?? [];
        const error = errors.find((each) => each.startsWith(`mistakes.mts(${index + 2},`));
        return name === undefined ? [] : { name, error: error ?? '' };
      });
      expect(typos.map(({ name }) => name)).toContain('cnets');
      const unclear = typos.filter(
        ({ name, error }) => !error.includes(name) || error.length > 250,
      );
      expect(unclear).toEqual([]);
    });
  });
}
