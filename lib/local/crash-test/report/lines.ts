import { stripVTControlCharacters } from 'node:util';

/** Splits a text that was meant for a terminal, and drops its colors and tabs. */
export function splitLines(text: string): string[] {
  return stripVTControlCharacters(text).replaceAll('\t', '  ').split(/\r?\n/);
}

/** Keeps `margin` lines at both ends, and on both sides of the line `focus`, and counts the others. */
export function abridge(lines: readonly string[], margin: number, focus = -1): string[] {
  const cutMiddle = (part: readonly string[]): string[] => {
    const excess = part.length - 2 * margin;
    return excess > 1 ? part.toSpliced(margin, excess, `   (${excess} more lines)`) : [...part];
  };
  return [lines.slice(0, focus + 1), lines.slice(focus + 1)].flatMap(cutMiddle);
}
