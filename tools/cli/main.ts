#!/usr/bin/env node
import { readFileSync } from 'node:fs';
import { HandlerLoadError } from './commands/servers/handler-error.ts';
import { endWithNpm } from './processes/signals.ts';
import { runProgram } from './program.ts';
import { tolerateClosedPipes } from './terminal/output.ts';
import { reportError, reportWarning } from './terminal/report-error.ts';

/** The command line, `npx holdfast`. `docs/command-line.md` has examples. */

const { version } = JSON.parse(
  readFileSync(new URL('../../../package.json', import.meta.url), 'utf8'),
) as { readonly version: string };

process.removeAllListeners('warning').on('warning', reportWarning);
tolerateClosedPipes();
endWithNpm();
try {
  await runProgram(process.argv.slice(2), version);
} catch (error) {
  process.exitCode = reportError(error);
  // The user's module may have started a timer or opened a connection before it threw.
  if (error instanceof HandlerLoadError) process.exit();
}
