import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { constants } from 'node:os';
import { basename } from 'node:path';

/** Reads `/proc`, because small containers have no `ps`, and asks `ps` on macOS. */

/** A process that has not ended. */
export interface ListedProcess {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  readonly name: string;
  /** The `ps` of macOS tells the session only of a process that leads one. */
  readonly session: number | undefined;
  /** False if the process ignores SIGINT, and where only `ps` can be asked. */
  readonly hearsInterrupt: boolean;
  /** True if the process has a handler meant for SIGTERM. False where only `ps` can be asked. */
  readonly trapsTerminate: boolean;
}

/** Position of the masks of ignored and caught signals after the name. See proc(5). */
const MASKS_FIELD = 30;
const PS_COLUMNS = ['pid', 'ppid', 'pgid', 'stat', 'comm'].flatMap((name) => ['-o', `${name}=`]);
/** Detached, so that `ps` neither counts as part of a command nor gets the command's signals. */
const PS_OPTIONS = { detached: true, maxBuffer: Infinity };

/** Lists the processes of this machine by id. Empty if there is neither `/proc` nor `ps`. */
export function listProcesses(): ReadonlyMap<number, ListedProcess> {
  const listed = existsSync('/proc/self/stat')
    ? readdirSync('/proc').filter(Number).map(readStat).map(parseStat)
    : askPs().map(parsePsLine);
  return new Map(listed.filter((each) => each !== undefined).map((each) => [each.pid, each]));
}

/** Parses `/proc/<pid>/stat`. `undefined` if the process has ended. */
export function parseStat(text: string): ListedProcess | undefined {
  const [, pid, name, rest = ''] = /^(\d+) \((.*)\) (.*)/s.exec(text) ?? [];
  const fields = rest.split(' ');
  const [state, parent, group, session] = fields;
  const [ignored = '0', caught = '0'] = fields.slice(MASKS_FIELD);
  if (name === undefined || state === 'Z') return undefined;
  return {
    pid: Number(pid),
    parent: Number(parent),
    group: Number(group),
    name,
    session: Number(session),
    hearsInterrupt: !hasSignal(ignored, 'SIGINT'),
    // For a trap on EXIT, bash catches every fatal signal.
    trapsTerminate: hasSignal(caught, 'SIGTERM') && !hasSignal(caught, 'SIGILL'),
  };
}

/** Parses a line that `ps` has printed. `undefined` if the process has ended. */
export function parsePsLine(line: string): ListedProcess | undefined {
  const [, pid, parent, group, state = '', path] =
    /^ *(\d+) +(\d+) +(\d+) +(\S+) +(.*)/.exec(line) ?? [];
  if (path === undefined || state.startsWith('Z')) return undefined;
  return {
    pid: Number(pid),
    parent: Number(parent),
    group: Number(group),
    name: basename(path.trim()),
    session: state.includes('s') ? Number(pid) : undefined,
    hearsInterrupt: false,
    trapsTerminate: false,
  };
}

function hasSignal(mask: string, signal: NodeJS.Signals): boolean {
  return ((BigInt(mask) >> BigInt(constants.signals[signal] - 1)) & 1n) === 1n;
}

function readStat(pid: string): string {
  try {
    return readFileSync(`/proc/${pid}/stat`, 'utf8');
  } catch {
    // The process has just ended, or is hidden from this user.
    return '';
  }
}

function askPs(): string[] {
  const { stdout } = spawnSync('ps', ['-A', '-ww', ...PS_COLUMNS], PS_OPTIONS);
  return `${stdout}`.split('\n');
}
