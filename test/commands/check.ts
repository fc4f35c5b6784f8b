import type { Command, CommandUnknownOpts, OptionValues } from '@commander-js/extra-typings';

/** The declaration of a long check. It imports nothing of the check, so that `--help` is quick. */
export interface Check<Settings> {
  /** The program that runs the check. */
  readonly entry: string;
  readonly command: CommandUnknownOpts;
  /** Returns what the flags ask for, after `command` has parsed them. */
  readonly settings: () => Settings;
}

/** `settle` merges the spellings of each flag, adds defaults, and refuses what doesn't go together. */
export function check<Args extends unknown[], Flags extends OptionValues, Settings>(
  entry: string,
  command: Command<Args, Flags>,
  settle: (flags: Flags, args: Args) => Settings,
): Check<Settings> {
  return { entry, command, settings: () => settle(command.opts(), command.processedArgs) };
}
