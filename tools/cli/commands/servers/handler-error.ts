import { spawnSync } from 'node:child_process';
import { stringifyThrown } from '../../../../lib/core/util/reason.ts';
import { formatCommand } from '../../../admin/format/shell-command.ts';
import { shellWord } from '../../../admin/format/text.ts';

/** A file and a line, as in a stack trace or above Node's excerpt of a syntax error. */
const LOCATION =
  /^(?:\s+at (?:async )?(?:.*? \()?)?(?:file:\/\/)?((?:\/|\w:\\).*?:\d+)(?::\d+)?\)?$/;

/** The user's module for `dev --handler` doesn't compile, or throws when it loads. */
export class HandlerLoadError extends Error {
  constructor(file: string, cause: unknown) {
    const reason = stringifyThrown(cause).replace(/\s*\n\s*/g, ' ');
    const location = findLocation(file, cause);
    const advice =
      location === undefined && cause instanceof SyntaxError
        ? `Run \`node ${shellWord(file)}\` to see the line. Then correct it`
        : 'Correct that';
    super(
      `the handler ${file} can't be loaded: ${reason}${location ? ` (at ${location})` : ''}. ` +
        `${advice}, and start \`${formatCommand('dev')}\` again`,
      { cause },
    );
  }
}

function findLocation(file: string, error: unknown): string | undefined {
  const location = error instanceof Error ? findUserFrame(error.stack ?? '') : undefined;
  if (location !== undefined || !(error instanceof SyntaxError)) return location;
  // The syntax error of an ES module has no location. Node only prints one.
  const { stderr } = spawnSync(process.execPath, ['--check', file], { encoding: 'utf8' });
  return stderr?.includes(error.message) ? findUserFrame(stderr) : undefined;
}

function findUserFrame(trace: string): string | undefined {
  // The frames from Node's module loader on are Node's and Holdfast's.
  const [frames = ''] = trace.split('node:internal/modules/esm/', 1);
  return frames
    .split(/\r?\n/)
    .map((line) => LOCATION.exec(line)?.[1])
    .find((location) => location !== undefined && !location.includes('node_modules'));
}
