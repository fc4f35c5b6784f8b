import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import type { SharedHold } from '../../../../lib/core/hold/hold.ts';
import { deriveAbort } from '../../../../lib/core/util/abort.ts';
import { sleep, systemClock } from '../../../../lib/core/util/clock.ts';
import { exitCodeOf, OTHER_SIGNALS, onStop } from '../../processes/signals.ts';
import { CommandProcesses, type Exit } from './command-processes.ts';
import type { GuardReport } from './guard.ts';

const POLL_MS = 500;
/** Safety margin between the end of the last process and the earliest grant to somebody else. */
const RESERVE_MS = 250;
/** Time for background processes of a finished command to end after SIGTERM. */
const LEFT_BEHIND_MS = 5_000;

/** Passes signals on to the command. Before it starts, a signal ends the wait for the lock. */
export class SignalRelay implements Disposable {
  readonly #waiting = new AbortController();
  readonly #stops = onStop((signal) => this.#receive(signal));
  /** Sends a signal to the command, while it runs. */
  forward: ((signal: NodeJS.Signals) => void) | undefined;

  constructor() {
    for (const signal of OTHER_SIGNALS) process.on(signal, this.#receive);
    // Ctrl+Z would suspend this process but not the command, and the lock would be lost.
    process.on('SIGTSTP', ignore);
  }

  /** Aborts when a signal arrives while no command is running. */
  get signal(): AbortSignal {
    return this.#waiting.signal;
  }

  /** Exit code that reports this signal. */
  get exitCode(): number {
    return exitCodeOf(this.#waiting.signal.reason);
  }

  [Symbol.dispose](): void {
    this.#stops[Symbol.dispose]();
    for (const signal of OTHER_SIGNALS) process.off(signal, this.#receive);
    process.off('SIGTSTP', ignore);
  }

  readonly #receive = (signal: NodeJS.Signals) => {
    if (this.forward === undefined) this.#waiting.abort(signal);
    else this.forward(signal);
  };
}

/** How a command under a hold has ended. */
export type RunResult =
  | { readonly kind: 'exited'; readonly code: number }
  | { readonly kind: 'stopped'; readonly why: string };

/**
 * Runs a command while the hold lasts. If only a third of the lease is left because renewals fail,
 * the command and everything it started get SIGTERM, and SIGKILL before anybody else can be granted
 * the hold.
 */
export async function runUnder(
  hold: SharedHold,
  leaseMs: number,
  command: readonly string[],
  signals: SignalRelay,
  environment: Readonly<NodeJS.ProcessEnv>,
): Promise<RunResult> {
  const [node = '', program = ''] = process.argv;
  const guard = spawn(node, [program, 'guard', '--', ...command], {
    stdio: ['inherit', 'inherit', 'inherit', 'ipc'],
    detached: true,
    env: { ...environment, HOLDFAST_TOKEN: `${hold.token}` },
  });
  const guardExit = once(guard, 'exit');
  // The guard could not be started. Awaiting its exit throws the reason.
  if (guard.pid === undefined) return { kind: 'exited', code: (await guardExit)[0] };
  const over = new AbortController();
  const exit = exitOfCommand(guard).finally(() => over.abort());

  const processes = new CommandProcesses(guard.pid, (record) => guard.send(record, ignore));
  guard.send(processes.record, ignore);
  signals.forward = createForwarder(guard, processes);
  const stopped = deriveAbort(over.signal, hold.signal);
  const leftMs = () => hold.remainingMs() - RESERVE_MS;
  while (!stopped.signal.aborted && leftMs() > leaseMs / 3) {
    // Ignore the error if the guard has just ended.
    guard.send(leftMs(), ignore);
    await sleep(systemClock, POLL_MS, stopped.signal);
  }
  stopped.dispose();
  const isLost = !over.signal.aborted || leftMs() <= 0;
  // Asked now, because a renewal may succeed while the command ends.
  const why = isLost ? explainLoss(hold) : undefined;
  // The command is already ending, so later signals are meant for this process.
  signals.forward = undefined;
  // Background processes of the command must not run without the lock either.
  if (over.signal.aborted) processes.stopLeftovers(await exit);
  else processes.stop();
  await processes.killAfter(isLost ? leftMs() : Math.min(leftMs(), LEFT_BEHIND_MS));
  await guardExit;
  const [code, signal] = await exit;
  if (why !== undefined) return { kind: 'stopped', why };
  return { kind: 'exited', code: code ?? exitCodeOf(signal) };
}

/** The guard reports the command's end, unless the guard is killed first. */
function exitOfCommand(guard: ChildProcess): Promise<Exit> {
  return new Promise((resolve) => {
    guard.once('exit', (...exit) => resolve(exit));
    guard.on('message', (report: GuardReport) => {
      if (report !== 'started') resolve(report);
    });
  });
}

/**
 * Before the command has started, a signal ends the guard. If the guard already ignores signals,
 * the command gets the signal as soon as it exists.
 */
function createForwarder(
  guard: ChildProcess,
  processes: CommandProcesses,
): (signal: NodeJS.Signals) => void {
  let hasStarted = false;
  guard.once('message', () => {
    hasStarted = true;
  });
  return (signal) => {
    if (hasStarted) return processes.signal(signal);
    guard.once('message', () => processes.signal(signal));
    guard.kill(signal);
  };
}

/** A command is stopped before its hold ends, so there may be no error yet that names the cause. */
function explainLoss({ name, ended, grant }: SharedHold): string {
  const cause = grant.outage === undefined ? '' : `: ${grant.outage.message}`;
  return ended?.message ?? `${name} was not renewed in time${cause}`;
}

function ignore(): void {}
