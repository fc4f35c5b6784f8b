import type { CommandUnknownOpts, Option } from '@commander-js/extra-typings';
import { shellWord } from '../../../admin/format/text.ts';

/** Completions for the last of `words`. Most are followed by a tab and a description. */
export function candidatesFor(
  program: CommandUnknownOpts,
  words: readonly string[],
): readonly string[] {
  // Everything after `--` belongs to the command to run.
  if (words.slice(0, -1).includes('--')) return [];
  const typed = words.slice(0, -1).filter((word) => !word.startsWith('-'));
  let command = program;
  let position = 0;
  for (const word of typed) {
    const next = command.commands.find((each) => each.name() === word);
    if (next === undefined) position += 1;
    else command = next;
  }
  const help = command.createHelp();
  const options = [...help.visibleOptions(command), ...help.visibleGlobalOptions(command)];
  const choices = command.registeredArguments[position]?.argChoices ?? [];
  const begun = words.at(-1) ?? '';
  return [
    ...help.visibleCommands(command).map((each) => `${each.name()}\t${each.description()}`),
    ...choices,
    ...(begun.startsWith('-') ? options.map(textOf) : []),
  ].filter((candidate) => candidate.startsWith(begun));
}

function textOf({ long, short, description }: Option): string {
  return `${long ?? short}\t${description}`;
}

/**
 * Completion script for a shell. Without candidates, the shell completes file names.
 *
 * @param program command that starts this program without `npx`, which is too slow here
 */
export function scriptFor(shell: 'bash' | 'zsh' | 'fish', program: readonly string[]): string {
  const quoted = program.map(shellWord).join(' ');
  return { bash, zsh, fish }[shell](`${quoted} 2> /dev/null complete --`);
}

const bash = (ask: string) => `_holdfast() {
  local IFS=$'\\n'
  COMPREPLY=($(${ask} "\${COMP_WORDS[@]:1:COMP_CWORD}" | cut -f 1))
}
complete -o default -F _holdfast holdfast`;

const zsh = (ask: string) => `_holdfast() {
  local -a found
  found=("\${(@f)$(${ask} "\${(@)words[2,CURRENT]}")}")
  found=("\${(@)found//:/\\\\:}")
  found=("\${(@)found/$'\\t'/:}")
  if [[ -n $found ]]; then _describe holdfast found; else _files; fi
}
(( $+functions[compdef] )) || { autoload -Uz compinit && compinit -i }
compdef _holdfast holdfast`;

const fish = (ask: string) => `function __holdfast
  set -l found (${ask} (commandline -opc)[2..] (commandline -ct))
  if set -q found[1]
    printf '%s\\n' $found
  else
    __fish_complete_path (commandline -ct)
  end
end
complete -c holdfast -f -a '(__holdfast)'`;
