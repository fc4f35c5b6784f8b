/** Runs the real command line on a virtual table, one command at a time. */
import { readFileSync, writeFileSync } from 'node:fs';
import type { Command } from 'commander';
import { vi } from 'vitest';
import { Holdfast, isHoldfastError } from '../../../lib/index.ts';
import { intercept, type VirtualTable } from '../../../lib/testing/index.ts';
import { setTarget } from '../../../tools/admin/shell-command.ts';
import * as action from '../../../tools/cli/action.ts';
import { runProgram } from '../../../tools/cli/program.ts';
import * as input from '../../../tools/cli/terminal/read-input.ts';
import { reportError } from '../../../tools/cli/terminal/report-error.ts';
import * as result from '../../../tools/cli/terminal/result.ts';

/** What a person does at the terminal. */
export interface Keyboard {
  /** Answers the command's question. Time passes until it resolves. @default yes, at once */
  readonly answer?: (question: string) => Promise<boolean>;
  /** Changes the file in the editor. */
  readonly edit?: (content: string) => string;
  /** The document in the file that the command names. */
  readonly file?: unknown;
}

export interface Output {
  /** Both standard output and standard error. */
  readonly text: string;
  /** What `--json` would print. */
  readonly data: unknown;
  readonly exitCode: number;
}

/** Runs a line that begins with `holdfast`. There is only one table, so `--table` has no effect. */
export async function runCommand(
  table: VirtualTable,
  line: string,
  { answer = async () => true, edit = (content) => content, file }: Keyboard,
): Promise<Output> {
  const { clock, network, random } = table.connect();
  const lines: string[] = [];
  let outcome: Partial<result.CommandResult> = {};
  // A command loads its code before its first request, which must take no virtual time.
  let resume = () => {};
  void table.clock.standStill(() => new Promise<void>((resolve) => (resume = resolve)));
  const engine = intercept(network, (_, next) => {
    resume();
    return next();
  });
  const printing: typeof action.printing =
    (run) =>
    async (...parts) => {
      const command = parts.at(-1) as Command;
      const options = command.optsWithGlobals();
      const { namespace } = options;
      await using holdfast = new Holdfast({ namespace, label: 'person', engine, clock, random });
      outcome = await run(holdfast, command.args, options).finally(resume);
    };
  const { readInput } = input;
  const spies = [
    vi.spyOn(action, 'printing').mockImplementation(printing),
    vi.spyOn(action, 'withHoldfast').mockReturnValue(async () => {
      throw new Error(`only a command that prints a result runs in virtual time: ${line}`);
    }),
    vi.spyOn(console, 'error').mockImplementation((text) => void lines.push(text)),
    vi.spyOn(result, 'confirm').mockImplementation(answer),
    vi.spyOn(input, 'runEditor').mockImplementation((path) => {
      writeFileSync(path, edit(readFileSync(path, 'utf8')));
      return true;
    }),
    vi
      .spyOn(input, 'readInput')
      .mockImplementation(async (path) => file ?? table.clock.standStill(() => readInput(path))),
  ];
  try {
    const words = Array.from(line.matchAll(/'([^']*)'|\S+/g), ([word, quoted]) => quoted ?? word);
    await runProgram(words.slice(1), 'test');
  } catch (error) {
    if (!isHoldfastError(error)) throw error;
    outcome = { exitCode: reportError(error) };
  } finally {
    resume();
    setTarget({});
    for (const spy of spies) spy.mockRestore();
  }
  const { text = '', data, exitCode = 0 } = outcome;
  return { text: [...lines, text].join('\n').trim(), data, exitCode };
}
