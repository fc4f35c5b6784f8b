/** What the terminal does differently on Windows. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { createInterface, type Key } from 'node:readline';
import type { Readable, Writable } from 'node:stream';

type Environment = Readonly<NodeJS.ProcessEnv>;

/** The user has pressed Ctrl+C while the terminal passed it on as a key, and not as a signal. */
export class InterruptedError extends Error {}

/** Whether the command was started from a shell like Git Bash. PowerShell sets no `SHELL`. */
export function hasPosixShell(environment: Environment): boolean {
  return Boolean(environment.SHELL);
}

/**
 * Returns the same JSON in ASCII. PowerShell decodes the redirected output of `npx` with the
 * console's code page, which alters all other characters:
 * https://github.com/PowerShell/PowerShell/issues/14945
 */
export function asciiJson(json: string): string {
  return json.replace(
    /[\u0080-\uffff]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/**
 * Reads typed text up to Ctrl+D. No key ends the standard input of Node in a Windows console:
 * https://github.com/nodejs/node/issues/61397
 *
 * @throws InterruptedError after Ctrl+C, so that nobody takes the lines so far for the whole text
 */
export async function* readTyped(input: Readable, output: Writable): AsyncIterable<Uint8Array> {
  const lines = createInterface({ input, output, prompt: '', terminal: true, historySize: 0 });
  let isInterrupted = false;
  lines.on('SIGINT', () => {
    isInterrupted = true;
    lines.close();
  });
  // Readline takes Ctrl+D for the end only on an empty line.
  const finishLine = (_text: unknown, { ctrl, name }: Key) => {
    const isAfterText = lines.line !== '' && lines.cursor === lines.line.length;
    if (ctrl && name === 'd' && isAfterText && !isInterrupted) lines.write('\n');
  };
  input.prependListener('keypress', finishLine);
  try {
    for await (const line of lines) yield Buffer.from(`${line}\n`);
  } finally {
    input.off('keypress', finishLine);
    lines.close();
  }
  if (isInterrupted) throw new InterruptedError('the input was canceled');
}

/** Opens a file in `editor`, and waits for it. Returns false if the editor failed. */
export function editOnWindows(file: string, environment: Environment, editor = 'notepad'): boolean {
  // The editor is a command line, such as `code --wait`, or a path, which can have spaces.
  const command = editor.includes(' ') && existsSync(editor) ? `"${editor}"` : editor;
  const options = { stdio: 'inherit', env: environment, shell: true } as const;
  const { status, error } = spawnSync(`${command} "${file}"`, options);
  if (error !== undefined) throw error;
  return status === 0;
}
