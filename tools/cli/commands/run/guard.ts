import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { getSystemErrorMap } from 'node:util';
import { sleep, systemClock, type Timer } from '../../../../lib/core/util/clock.ts';
import { exitCodeOf, OTHER_SIGNALS, STOP_SIGNALS } from '../../processes/signals.ts';
import { EXIT } from '../../terminal/result.ts';
import type { Terminal } from '../../terminal/terminal.ts';
import { CommandProcesses, type Exit, type StopRecord } from './command-processes.ts';

const PARENT_POLL_MS = 5;
/** Longer, because each poll lists the machine's processes. */
const MEMBERS_POLL_MS = 100;

/** What the guard tells its parent about the command. */
export type GuardReport = 'started' | Exit;

/**
 * Runs a command on behalf of its parent, which holds the lock, and leads the command's process
 * group. The parent keeps sending the time that is left, in milliseconds, and its record of the
 * signals that it has sent. If the parent is killed or paused, the guard ends the command in time.
 */
export function guard(terminal: Terminal, [file = '', ...parameters]: readonly string[]): void {
  const processes = new CommandProcesses(process.pid);
  let hasRecord = false;
  let timer: Timer | undefined;
  // Signals go to the whole group, so the command gets them too. The guard has to outlive them.
  for (const signal of [...STOP_SIGNALS, ...OTHER_SIGNALS]) process.on(signal, () => undefined);

  const finish = async ([code, signal]: Exit): Promise<void> => {
    // A parent that has waited since before an upgrade sends no record, and awaits this exit.
    if (hasRecord) await outlastLeftovers(processes, [code, signal]);
    process.exit(code ?? exitCodeOf(signal));
  };
  process.on('message', (message: number | StopRecord) => {
    if (typeof message !== 'number') {
      processes.record = message;
      hasRecord = true;
      return;
    }
    if (timer === undefined) void run(terminal, file, parameters).then(finish);
    timer?.cancel();
    timer = systemClock.startTimer(message, () => processes.kill());
  });
  process.once('disconnect', () => {
    // A supervisor's SIGKILL after its SIGTERM is no second request to the command.
    const { isEnding, signals } = processes.record;
    if (!isEnding && !signals.includes('SIGTERM')) processes.stop();
  });
}

async function run(terminal: Terminal, file: string, parameters: readonly string[]): Promise<Exit> {
  if (file === '') {
    terminal.printError("holdfast: the command's name is empty: check the first word after --");
    return [EXIT.notFound, null];
  }
  try {
    // Node throws some failures at once, such as ENOTDIR, and emits the others.
    const command = spawn(file, parameters, { stdio: 'inherit' });
    report('started');
    const [code, signal] = await once(command, 'exit');
    return [code, signal];
  } catch (error) {
    const { code, errno = 0, message } = error as NodeJS.ErrnoException;
    const [, meaning] = getSystemErrorMap().get(errno) ?? [];
    terminal.printError(
      `holdfast: ${file}: ${message}${meaning === undefined ? '' : ` (${meaning})`}`,
    );
    return [code === 'ENOENT' ? EXIT.notFound : EXIT.notExecutable, null];
  }
}

/** Reports the command's end, and stays while its steps run, because the parent may be killed. */
async function outlastLeftovers(processes: CommandProcesses, exit: Exit): Promise<void> {
  report(exit);
  while (process.connected && !processes.record.isEnding) await sleep(systemClock, PARENT_POLL_MS);
  if (!processes.record.isEnding) processes.stopLeftovers(exit);
  while (processes.hasMembers()) await sleep(systemClock, MEMBERS_POLL_MS);
}

function report(message: GuardReport): void {
  // Ignore the error if the parent is gone.
  process.send?.(message, undefined, undefined, () => undefined);
}
