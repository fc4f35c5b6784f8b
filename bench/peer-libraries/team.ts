import type { ChildProcess } from 'node:child_process';
import { forkProgram } from '../../test/support/system/processes.ts';

/** Commands for a worker process. */
export interface Commands {
  /** Loads the library and takes a first lock. Returns the time in milliseconds. */
  first(): Promise<number>;
  /** Repeatedly takes and releases a free lock. Returns the time of each cycle. */
  cycle(times: number): Promise<number[]>;
  /** Opens `size` clients, and warms each up with a lock of its own. */
  join(size: number): Promise<void>;
  /** Lets all clients compete for one lock. */
  contend(durationMs: number): Promise<Contest>;
  /** Takes `count` locks at once and keeps them. Returns the time that this took. */
  hold(count: number): Promise<number>;
  /** Tries to take locks until it has them, and reports grants and losses. */
  seek(search: Search): Promise<void>;
}

export interface Search {
  readonly name: string;
  readonly locks: number;
  /** Pause between the locks, so that their heartbeats are out of step. */
  readonly apartMs: number;
}

export interface Contest {
  readonly grants: number;
  readonly served: number;
  readonly longestWaitMs: number;
  /** Share of the time in which the clients' one event loop was busy. Near 1, it limits the rate. */
  readonly busyShare: number;
}

export interface CommandResult {
  readonly result: unknown;
}

/** Grant or loss of a lock, as reported by a process. */
export interface LockEvent {
  readonly lock: number;
  readonly what: 'held' | 'lost';
  readonly atMs: number;
}

/** A process that uses one of the libraries. */
export class Worker {
  readonly events: LockEvent[] = [];
  /** Time at which the process ended by itself. */
  endedMs: number | undefined;
  /** Last part of its error output. */
  #complaint = '';
  readonly #library: string;
  readonly #child: ChildProcess;

  constructor(program: string, library: string, port: number) {
    this.#library = library;
    // Version 2 of the SDK only reuses connections with this variable, as AWS recommends.
    const env = { ...process.env, AWS_NODEJS_CONNECTION_REUSE_ENABLED: '1' };
    this.#child = forkProgram(program, [library, `${port}`], { env, silent: true });
    this.#child.stdout?.resume();
    this.#child.stderr?.on('data', (bytes: Buffer) => {
      this.#complaint = `${this.#complaint}${bytes}`.slice(-2_000);
    });
    this.#child.on('message', (message: CommandResult | LockEvent) => {
      if ('what' in message) this.events.push(message);
    });
    this.#child.once('exit', () => {
      this.endedMs = Date.now();
    });
  }

  /** Runs a command in the process. Rejects if the process ends before it responds. */
  tell<Name extends keyof Commands>(
    command: Name,
    ...[argument]: Parameters<Commands[Name]>
  ): Promise<Awaited<ReturnType<Commands[Name]>>> {
    return new Promise((resolve, reject) => {
      const hear = (message: CommandResult | LockEvent) => {
        if (!('result' in message)) return;
        this.#child.off('message', hear);
        resolve(message.result as Awaited<ReturnType<Commands[Name]>>);
      };
      this.#child.on('message', hear);
      this.#child.once('close', () => {
        reject(new Error(`${this.#library} ended in ${command}: ${this.#complaint}`));
      });
      this.#child.send([command, argument]);
    });
  }

  /** Time at which it got a lock, or learned of its loss. */
  at(what: LockEvent['what'], lock: number): number | undefined {
    return this.events.find((event) => event.what === what && event.lock === lock)?.atMs;
  }

  kill(): void {
    this.#child.kill('SIGKILL');
  }
}
