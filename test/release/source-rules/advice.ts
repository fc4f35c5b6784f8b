import { withTarget } from '../../../tools/admin/format/shell-command.ts';
import { createProgram } from '../../../tools/cli/program.ts';
import { TestCli } from '../../support/system/command-line.ts';
import { type Finding, finding, type SourceFile } from './source.ts';
import { type Node, walk } from './walk.ts';

/** Stands for a computed part of a text. */
const HOLE = '…';

/** Texts that name a command without advising to run it, or that have the user's options. */
const EXCEPTIONS: Readonly<Record<string, RegExp>> = {
  'lib/core/util/copies.ts': /^holdfast … …$/,
  'tools/cli/commands/run/declare.ts': /holdfast semaphore resize <name> <permits>$/,
  'tools/cli/parsing/format-examples.ts': /^ {2}# …\n {2}holdfast …$/,
  'tools/cli/parsing/operands.ts': /^holdfast …$/,
  'tools/cli/commands/inspect/show.ts': /only for `show once`$|^`show …` takes one name/,
};

/**
 * Finds commands in texts, which would act on the default table and namespace when pasted. Those
 * of the library pass if `withTarget` changes them, so the caller must have set a target.
 */
export function checkAdvice(files: readonly SourceFile[]): Finding[] {
  const names = createProgram(new TestCli())
    .commands.map((command) => command.name())
    .join('|');
  const full = `\\bholdfast (?:(?:${names})\\b|--|${HOLE})`;
  const inLibrary = new RegExp(full);
  const inTools = new RegExp(`${full}|\`(?:${names}) [^\`]+\``);
  return files.flatMap((file) => {
    const isBypass = file.path.startsWith('lib/')
      ? (text: string) => inLibrary.test(text) && withTarget(text) === text
      : (text: string) => inTools.test(text);
    const found: Finding[] = [];
    walk(file.program, (node, { parent }) => {
      const text = isSum(parent) ? HOLE : textOf(node);
      if (isBypass(text) && !EXCEPTIONS[file.path]?.test(text)) {
        found.push(
          finding(file, node.start, 'advises a command: see tools/admin/format/shell-command.ts'),
        );
      }
      return 'into';
    });
    return found;
  });
}

function isSum(node: Node | undefined): boolean {
  return node?.type === 'BinaryExpression' && node.operator === '+';
}

function textOf(node: Node): string {
  if (isSum(node)) return textOf(node.left as Node) + textOf(node.right as Node);
  if (typeof node.value === 'string') return node.value;
  if (node.type !== 'TemplateLiteral') return HOLE;
  const quasis = node.quasis as readonly { readonly value: { readonly cooked: string } }[];
  return quasis.map(({ value }) => value.cooked).join(HOLE);
}
