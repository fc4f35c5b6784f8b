import { escaped } from '../../admin/text.ts';

/** Prints a line beside a command's result. Uses standard error, so that the output stays JSON. */
export function inform(line: string): void {
  console.error(`holdfast: ${escaped(line)}`);
}

/** Prints a warning, if there is one. */
export function warn(warning: string | undefined): void {
  if (warning !== undefined) inform(`warning: ${warning}`);
}
