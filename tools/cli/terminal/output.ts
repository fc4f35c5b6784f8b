import { EXIT } from './result.ts';

const closed = new AbortController();

/** Aborts when standard output has no reader any more, as after `| head -1`. */
export const outputClosed: AbortSignal = closed.signal;

/**
 * Drops output that has no reader. The command still runs to its end, so it releases its locks and
 * reports its own exit code. Any other failure to write, such as a full disk, fails the command.
 */
export function tolerateClosedPipes(): void {
  process.stderr.on('error', () => undefined);
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (outputClosed.aborted) return;
    closed.abort();
    if (error.code === 'EPIPE') return;
    console.error(`holdfast: cannot write the output: ${error.message}`);
    process.once('exit', () => {
      process.exitCode = EXIT.failed;
    });
  });
}
