import { constants } from 'node:os';
import { systemClock } from '../../../lib/core/util/clock.ts';
import { listProcesses } from './process-list.ts';

/**
 * Turns one request to stop into one signal. A terminal or a service manager signals the whole
 * process group, and npm passes its signal on to its child, which so gets two. Programs such as
 * Terraform take a second one as the order to quit without cleaning up.
 */

type Listener = (signal: NodeJS.Signals) => void;

/** The signals that npm passes on. */
export const STOP_SIGNALS = ['SIGINT', 'SIGTERM'] as const;
/** Signals that users and service managers send to a command, besides the two that stop it. */
export const OTHER_SIGNALS = ['SIGHUP', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2'] as const;

/** Faster than any finger. `timeout`, for one, signals its child and then the group. */
const SAME_MOMENT_MS = 50;
/** Time for a package manager on a busy machine to pass a signal on. */
const FORWARDING_MS = 400;
const PARENT_POLL_MS = 500;
const SHELL = /^-?(a|ba|da|k|z)?sh$/;

/** Recognizes the copies of one kind of signal. Node does not tell who has sent a signal. */
export class CopyFilter {
  readonly #forwarders: number;
  #originalAtMs = -Infinity;
  #copies = 0;

  /** @param forwarders number of processes that get each signal too, and pass it on */
  constructor(forwarders: number) {
    this.#forwarders = forwarders;
  }

  /** Records a signal, and returns true if it only repeats the one before. */
  isCopy(nowMs: number): boolean {
    this.#copies += 1;
    const windowMs = this.#copies <= this.#forwarders ? FORWARDING_MS : SAME_MOMENT_MS;
    if (nowMs - this.#originalAtMs < windowMs) return true;
    this.#originalAtMs = nowMs;
    this.#copies = 0;
    return false;
  }
}

const listeners = new Set<Listener>();
let isListening = false;
let terminatedAtMs = -Infinity;

/** Calls `listener` once for each request to stop. Without listeners, one ends the process. */
export function onStop(listener: Listener): Disposable {
  if (!isListening) listen();
  listeners.add(listener);
  return { [Symbol.dispose]: () => void listeners.delete(listener) };
}

/** Waits for the first request to stop. A second one ends the process. */
export async function whenStopped(): Promise<void> {
  const { promise: stopped, resolve } = Promise.withResolvers();
  using _listening = onStop(resolve);
  await stopped;
}

/** Ends this process with `npx` or `npm run`, if a shell between them keeps SIGTERM to itself. */
export function endWithNpm(): void {
  if (process.env.npm_command === undefined) return;
  const parent = process.ppid;
  const poll = () => {
    if (process.ppid === parent) return void systemClock.startTimer(PARENT_POLL_MS, poll);
    // A signal to the whole group has ended the shell, and has come here too.
    const isKnown = systemClock.monotonicMs() - terminatedAtMs < 3 * PARENT_POLL_MS;
    if (!isKnown) process.kill(process.pid, 'SIGTERM');
  };
  poll();
}

/** Exit code that shells report for a process that was killed by a signal. */
export function exitCodeOf(signal: NodeJS.Signals | null): number {
  return 128 + (signal === null ? 0 : constants.signals[signal]);
}

/** Never stops listening, because a late copy would then end the process while it cleans up. */
function listen(): void {
  isListening = true;
  const forwarders = process.env.npm_command === undefined ? 0 : countForwarders();
  for (const signal of STOP_SIGNALS) {
    const filter = new CopyFilter(forwarders);
    process.on(signal, function receive() {
      const nowMs = systemClock.monotonicMs();
      if (filter.isCopy(nowMs)) return;
      if (signal === 'SIGTERM') terminatedAtMs = nowMs;
      if (listeners.size === 0) process.off(signal, receive).kill(process.pid, signal);
      for (const listener of listeners) listener(signal);
    });
  }
}

/**
 * Counts the ancestors in this process group up to the first shell, which passes nothing on. Bash
 * replaces itself with a lone command, whereas dash stays between npm and this process.
 */
function countForwarders(): number {
  const processes = listProcesses();
  const own = processes.get(process.pid);
  if (own === undefined) return 1;
  let count = 0;
  let ancestor = processes.get(own.parent);
  while (ancestor !== undefined && ancestor.group === own.group && !SHELL.test(ancestor.name)) {
    count += 1;
    ancestor = processes.get(ancestor.parent);
  }
  return count;
}
