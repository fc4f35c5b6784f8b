#!/usr/bin/env node
import { readFileSync } from 'node:fs';
import { HandlerLoadError } from './commands/servers/handler-error.ts';
import type { Cli } from './context.ts';
import { endWithNpm } from './processes/signals.ts';
import { runProgram } from './program.ts';
import { reportError, reportWarning } from './terminal/report-error.ts';
import { Terminal } from './terminal/terminal.ts';

/** The command line, `npx holdfast`. `docs/reference/commands.md` has examples. */

const { version } = JSON.parse(
  readFileSync(new URL('../../../package.json', import.meta.url), 'utf8'),
) as { readonly version: string };

const terminal = new Terminal();
const cli: Cli = {
  terminal,
  environment: process.env,
  open: async (options) => {
    const { Holdfast } = await import('../../lib/api/holdfast.ts');
    return new Holdfast(options);
  },
  setExitCode: (code) => {
    process.exitCode = code;
  },
};

process.removeAllListeners('warning').on('warning', (warning) => reportWarning(terminal, warning));
terminal.tolerateClosedPipes();
endWithNpm();
try {
  await runProgram(cli, process.argv.slice(2), version);
} catch (error) {
  process.exitCode = reportError(terminal, error);
  // The user's module may have started a timer or opened a connection before it threw.
  if (error instanceof HandlerLoadError) process.exit();
}
