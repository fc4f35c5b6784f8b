import { spawnSync } from 'node:child_process';
import { createReadStream } from 'node:fs';
import type { Advice } from '../admin/document/advice.ts';
import { type Format, formatOf, readBytes, readDocument } from '../admin/document/read.ts';
import { escaped } from '../admin/text.ts';
import { INHERITED_ENVIRONMENT } from './aws-options.ts';

interface InputOptions {
  readonly format?: Format | undefined;
  readonly advice?: Advice;
}

/** Reads a document from a file, or from standard input for `-`, and prints its warnings. */
export async function readInput(
  file = '-',
  { format = formatOf(file), advice }: InputOptions = {},
): Promise<unknown> {
  const isStdin = file === '-';
  if (isStdin && process.stdin.isTTY === true) {
    console.error(`Type the document as ${format.toUpperCase()}, and end it with Ctrl+D:`);
  }
  const source = { name: isStdin ? 'the input' : file, format, advice };
  const bytes = await readBytes(isStdin ? process.stdin : createReadStream(file), source);
  const { value, warnings } = readDocument(bytes, source);
  for (const warning of warnings) console.error(`holdfast: warning: ${escaped(warning)}`);
  return value;
}

/** Opens a file in the user's editor. Returns false if the editor failed or was told to abort. */
export function runEditor(file: string): boolean {
  const editor = process.env.VISUAL || process.env.EDITOR || 'vi';
  const options = { stdio: 'inherit', env: INHERITED_ENVIRONMENT } as const;
  // Through a shell, because the variables may include options, as in `code --wait`.
  return spawnSync('sh', ['-c', `${editor} "$1"`, 'sh', file], options).status === 0;
}
