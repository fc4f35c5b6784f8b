/**
 * Formats the end of a command's help. People copy the first example, so it is the safe form.
 *
 * @param examples for each purpose, the words after `holdfast`
 */
export function formatExamples(examples: Readonly<Record<string, string>>): string {
  const entries = Object.entries(examples).map(
    ([purpose, words]) => `  # ${purpose}\n  holdfast ${words}`,
  );
  return `\nExamples:\n${entries.join('\n\n')}`;
}
