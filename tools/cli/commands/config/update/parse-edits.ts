import { excerpt } from '../../../../admin/document/checks.ts';
import type { ParsedDocument } from '../../../../admin/document/read.ts';
import { misuse } from '../../../../admin/misuse.ts';
import type { Terminal } from '../../../terminal/terminal.ts';
import { parseJsonValue } from './parse-value.ts';

/** A change of one setting, as it was typed. `parts` are the pieces of its key between the dots. */
export type Edit = { readonly parts: readonly string[] } & (
  | { readonly kind: 'text'; readonly text: string }
  | { readonly kind: 'json'; readonly json: ParsedDocument }
  | { readonly kind: 'unset' }
);

export interface EditOptions {
  readonly setJson?: readonly string[] | undefined;
  readonly unset?: readonly string[] | undefined;
}

const ASSIGNMENT = /^((?:\\.|[^\\=])+)=(.*)$/s;
const PART = /(?:\\.|[^\\.])+/gs;

/** Parses the arguments of `config update`. @throws `invalid-argument` */
export function parseEdits(
  terminal: Terminal,
  words: readonly string[],
  options: EditOptions,
): readonly Edit[] {
  const { setJson = [], unset = [] } = options;
  const edits = [
    ...words.map(splitAssignment).map((each): Edit => ({ kind: 'text', ...each })),
    ...setJson.map(splitAssignment).map(({ parts, text }): Edit => {
      return { kind: 'json', parts, json: parseJsonValue(terminal, parts, text) };
    }),
    ...unset.map((key): Edit => ({ kind: 'unset', parts: splitKey(key) })),
  ];
  if (edits.length > 0) return edits;
  throw misuse('name the document, and then a key=value to change');
}

function splitAssignment(word: string): {
  readonly parts: readonly string[];
  readonly text: string;
} {
  const [, key, text = ''] = ASSIGNMENT.exec(word) ?? [];
  if (key !== undefined) return { parts: splitKey(key), text };
  const message = `expected key=value, got ${excerpt(word)}. Put a value with spaces in quotes`;
  throw misuse(message);
}

function splitKey(key: string): readonly string[] {
  const parts = key.match(PART);
  if (parts?.join('.') === key) return parts.map((part) => part.replace(/\\(.)/gs, '$1'));
  // `--unset tenants.$ID` without the variable must not remove all tenants.
  throw misuse(`the key ${excerpt(key)} has an empty part`);
}
