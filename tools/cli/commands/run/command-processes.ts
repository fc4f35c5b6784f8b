import { sleep, systemClock } from '../../../../lib/core/util/clock.ts';
import { type ListedProcess, listProcesses } from '../../processes/process-list.ts';
import { exitCodeOf, STOP_SIGNALS } from '../../processes/signals.ts';

const POLL_MS = 25;
/** Homebrew and Ubuntu give GNU's programs a prefix. */
const TIMEOUT = /^(g|gnu)?timeout$/;

/** What the guard must know to finish stopping a command, and can't read from the process list. */
export interface StopRecord {
  /** Groups of steps under `timeout`. Nothing links them to the command once its script is gone. */
  readonly timeouts: readonly number[];
  /** Other `timeout` processes, which were no part of the command at the latest signal. */
  readonly daemons: readonly number[];
  /** Processes that have been asked to stop. */
  readonly asked: readonly number[];
  /** Processes that ignore the SIGINT that they were sent, as a script's background jobs do. */
  readonly deaf: readonly number[];
  /** Kinds of signal that the command has been sent. */
  readonly signals: readonly NodeJS.Signals[];
  /** True once nothing but SIGKILL is left to send. */
  readonly isEnding: boolean;
}

/** How a process has ended, as Node's `exit` event tells. */
export type Exit = readonly [code: number | null, signal: NodeJS.Signals | null];

interface Member extends ListedProcess {
  /** Ids of the process and its ancestors. */
  readonly lineage: readonly number[];
}

/**
 * The processes of a command: the guard's process group, and the groups of steps under `timeout`.
 * Other programs that make a group stay outside it and pass signals on, or mean it to survive.
 * `timeout` moves itself into its new group, where no signal to the command arrives.
 */
export class CommandProcesses {
  readonly #guard: number;
  readonly #onChange: ((record: StopRecord) => void) | undefined;
  record: StopRecord = {
    timeouts: [],
    daemons: [],
    asked: [],
    deaf: [],
    signals: [],
    isEnding: false,
  };

  /** @param guard id of the guard, which leads the command's process group and session */
  constructor(guard: number, onChange?: (record: StopRecord) => void) {
    this.#guard = guard;
    this.#onChange = onChange;
  }

  /** Sends a signal to each process once. Steps under `timeout` get only requests to stop. */
  signal(signal: NodeJS.Signals): void {
    const members = this.#findMembers();
    const isFirst = !this.record.signals.includes(signal);
    if (isFirst) this.#update({ signals: [...this.record.signals, signal] });
    if (!isStop(signal)) return void send(-this.#guard, signal);
    this.#recordRequest(members, signal);
    send(-this.#guard, signal);
    const relays = isFirst ? findRelays(members) : [];
    for (const pid of relays) send(pid, signal);
    for (const { pid, group } of withoutTimeouts(members)) {
      if (group !== this.#guard && !relays.includes(group)) send(pid, signal);
    }
    this.#adoptOrphans();
  }

  /** Sends SIGTERM to each process, because the hold is ending. */
  stop(): void {
    this.signal('SIGTERM');
    this.#update({ isEnding: true });
  }

  /**
   * Sends SIGTERM to what the command has left behind. Spares the processes that were asked to stop
   * before, and what they have started to clean up: Terraform quits at once on a second signal.
   */
  stopLeftovers([code, signal]: Exit): void {
    const { signals, asked, deaf } = this.record;
    if (signal !== null || signals.some((each) => exitCodeOf(each) === code)) this.#adoptOrphans();
    // A script that ends by itself leaves `timeout 1h server &` behind on purpose.
    else if (!signals.some(isStop)) this.#update({ timeouts: [] });

    const members = this.#findMembers();
    const isStopping = ({ pid, lineage }: Member): boolean =>
      !deaf.includes(pid) && lineage.some((each) => asked.includes(each));
    // A signal to the group also reaches a process that the list has missed.
    if (!members.some(isStopping)) return void this.stop();
    this.#update({ isEnding: true });
    for (const member of withoutTimeouts(members)) {
      if (!isStopping(member)) send(member.pid, 'SIGTERM');
    }
  }

  /** True while a process other than the guard is left. */
  hasMembers(): boolean {
    return this.#findMembers().length > 0;
  }

  /** Waits until all processes have ended, and kills those that are left after `waitMaxMs`. */
  async killAfter(waitMaxMs: number): Promise<void> {
    const deadlineMs = systemClock.monotonicMs() + waitMaxMs;
    while ([this.#guard, ...this.record.timeouts].some((group) => send(-group, 0))) {
      if (systemClock.monotonicMs() >= deadlineMs) return this.kill();
      await sleep(systemClock, POLL_MS);
    }
  }

  /** Kills all processes. The guard is last, because it may be the caller. */
  kill(): void {
    // A `timeout` ends with its group, after its step. The death of uutils' `timeout` sends the
    // step another SIGTERM, also with `--foreground`.
    const members = this.#findMembers().filter(({ name }) => !TIMEOUT.test(name));
    for (const { pid } of members) send(pid, 'SIGKILL');
    this.#adoptOrphans();
    for (const group of [...this.record.timeouts, this.#guard]) send(-group, 'SIGKILL');
  }

  /**
   * Records the steps under `timeout`, and lists all processes but the guard. Parents come first,
   * so that a script gets its signal before it sees a step end and starts the next.
   */
  #findMembers(): Member[] {
    const byId = listProcesses();
    const all = [...byId.values()];
    const timeouts = all.filter(isTimeout);
    const isAlive = (group: number): boolean => {
      const leader = byId.get(group);
      // Another program may have been given the id of a group that has ended.
      return leader === undefined ? send(-group, 0) : isTimeout(leader);
    };
    const groups = new Set([this.#guard, ...this.record.timeouts.filter(isAlive)]);
    const steps = timeouts.filter((timeout) => !isUnderJobControl(timeout, all));
    // The loop also visits the groups that it adds, and so finds nested timeouts.
    for (const group of groups) {
      for (const { pid, parent } of steps) if (byId.get(parent)?.group === group) groups.add(pid);
    }
    this.#update({
      timeouts: [...groups].filter((group) => group !== this.#guard),
      daemons: timeouts.map(({ pid }) => pid).filter((pid) => !groups.has(pid)),
    });
    return all
      .filter(({ pid, group }) => groups.has(group) && pid !== this.#guard)
      .map((member) => ({ ...member, lineage: lineageOf(member, byId) }))
      .sort((first, second) => first.lineage.length - second.lineage.length);
  }

  /** Records the steps under `timeout` whose script a signal has ended before they were listed. */
  #adoptOrphans(): void {
    const byId = listProcesses();
    const { timeouts, daemons } = this.record;
    const isInSession = (pid: number): boolean => byId.get(pid)?.session === this.#guard;
    const orphans = [...byId.values()]
      .filter(isTimeout)
      .filter(({ pid, parent }) => isInSession(pid) && !isInSession(parent))
      .map(({ pid }) => pid)
      .filter((pid) => !daemons.includes(pid));
    this.#update({ timeouts: [...new Set([...timeouts, ...orphans])] });
  }

  #recordRequest(members: readonly Member[], signal: NodeJS.Signals): void {
    const asked: number[] = [];
    const deaf: number[] = [];
    for (const { pid, hearsInterrupt } of withoutTimeouts(members)) {
      const hasHeard = signal !== 'SIGINT' || hearsInterrupt || this.record.asked.includes(pid);
      (hasHeard ? asked : deaf).push(pid);
    }
    this.#update({ asked, deaf });
  }

  #update(change: Partial<StopRecord>): void {
    this.record = { ...this.record, ...change };
    this.#onChange?.(this.record);
  }
}

function isStop(signal: NodeJS.Signals): boolean {
  return STOP_SIGNALS.some((each) => each === signal);
}

/** True for a `timeout` that leads a process group, unless `setsid` has made it a daemon. */
function isTimeout({ name, pid, group, session }: ListedProcess): boolean {
  return TIMEOUT.test(name) && group === pid && session !== pid;
}

/** True if the script has since started another program in a group of its own, as under `set -m`. */
function isUnderJobControl(timeout: ListedProcess, all: readonly ListedProcess[]): boolean {
  return all
    .filter(({ pid, parent }) => parent === timeout.parent && pid > timeout.pid)
    .some(
      ({ name, pid, group, session }) => group === pid && session !== pid && !TIMEOUT.test(name),
    );
}

/**
 * Leaves out each `timeout` that has started its step, and so ends with that step. It would pass a
 * signal on twice, to its child and to its group, and ignore the next request.
 */
function withoutTimeouts(members: readonly Member[]): Member[] {
  const parents = new Set(members.map(({ parent }) => parent));
  return members.filter((member) => !(isTimeout(member) && parents.has(member.pid)));
}

/**
 * Finds each `timeout` whose parent may pass a signal on, as `trap 'kill $!' TERM` does. The signal
 * goes through such a `timeout`, which then ignores the parent's copy.
 */
function findRelays(members: readonly Member[]): number[] {
  const relays: number[] = [];
  for (const timeout of members.filter(isTimeout)) {
    const parent = members.find(({ pid }) => pid === timeout.parent);
    if (parent === undefined) continue;
    const mayForward = isTimeout(parent) ? relays.includes(parent.pid) : parent.trapsTerminate;
    if (mayForward) relays.push(timeout.pid);
  }
  return relays;
}

function lineageOf({ pid }: ListedProcess, byId: ReadonlyMap<number, ListedProcess>): number[] {
  const lineage = new Set([pid]);
  for (const each of lineage) lineage.add(byId.get(each)?.parent ?? each);
  return [...lineage];
}

/** Signals a process, or with a negative id a group. False if it is gone. */
function send(id: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(id, signal);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ESRCH';
  }
}
