import { type ConsoleOptions, startConsole } from '../../../console/console.ts';
import type { Context } from '../../context.ts';
import { whenStopped } from '../../processes/signals.ts';

/** `console`: serves the console, until a signal ends it. */
export async function serveConsole(
  { holdfast, terminal }: Context,
  options: ConsoleOptions,
): Promise<number> {
  const stopped = whenStopped();
  await using page = await startConsole(holdfast, options);
  const note = options.write
    ? 'You can change things there'
    : 'It is read-only; start it with --write to change things';
  terminal.print(`Open this address in a browser on this machine:

  ${page.url}

${note}. Ctrl+C stops it.`);
  await stopped;
  return 0;
}
