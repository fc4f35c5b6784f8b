import type { Command } from 'commander';
import { HoldfastError } from '../../../lib/core/util/errors.ts';
import { formatCommand } from '../../admin/shell-command.ts';

interface Guess {
  /** Matches the first operands. */
  readonly words: RegExp;
  readonly commands: readonly string[];
  /** Text before the commands. @default 'Use' */
  readonly lead?: string;
}

/** Commands that users try, and whose spelling doesn't lead the parser to the right ones. */
const GUESSES: readonly Guess[] = [
  { words: /^status/, commands: ['ls', 'schedule ls', 'doctor'] },
  { words: /^locks/, commands: ['ls lock'] },
  { words: /^once/, commands: ['show once <key>', 'ls once', 'forget once <key>'] },
  { words: /^(schedule remove|forget (schedule|job)s?)$/, commands: ['schedule delete <name>'] },
  {
    words: /^schedule rename$/,
    commands: ['schedule delete <name>'],
    lead:
      'A job is renamed in your code: see "Rename a job" in docs/schedules.md. ' +
      'When no process has the old name any more, use',
  },
];

const FLAGS = ['-y', '--yes', '--abandon'];

/** Refuses each guess, and names the right commands. Call it after the hook that sets the target. */
export function addGuesses(program: Command): void {
  // The hook runs only for a declared command.
  for (const name of ['status', 'locks', 'once']) program.command(name, { hidden: true });
  program.hook('preSubcommand', ({ args }) => {
    // An option that the parser has left over may have been meant to choose another table. The
    // advice must then not be ready to paste, so it keeps its placeholder.
    const hasStrayOption = args.some((word) => word.startsWith('-') && !FLAGS.includes(word));
    const operands = args.filter((word) => !word.startsWith('-'));
    const name = hasStrayOption ? undefined : operands[2];
    for (const { words, commands, lead = 'Use' } of GUESSES) {
      const [typed] = words.exec(operands.slice(0, 2).join(' ')) ?? [];
      if (typed === undefined) continue;
      const advice = commands.map((command) => `\`${fillIn(command, name)}\``).join(' or ');
      throw new HoldfastError('invalid-argument', `unknown command '${typed}'. ${lead} ${advice}`);
    }
  });
}

function fillIn(command: string, name: string | undefined): string {
  const words = command.replace(/ <\w+>$/, '');
  const isFilled = name !== undefined && words !== command;
  return isFilled ? formatCommand(words, [name]) : formatCommand(command);
}
