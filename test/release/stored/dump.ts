/**
 * The file of a dump has one JSON value on each line: a header, and then the answers of a feature,
 * the items of a partition, or a file of the local table's directory.
 */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { type Attributes, stringOf } from '../../../lib/core/table/attribute.ts';

export const DUMPS = 'test/release/stored/dumps';
/** The only release with format 0. `table migrate` converts its tables. */
export const FORMAT_0_RELEASE = '0.1.0';
const SUFFIX = '.jsonl';

/** What a release has stored. */
export interface Contents {
  /** The table's time at which the last processes were killed. */
  readonly dumpedAt: number;
  /** By feature, what the release has told its callers. */
  readonly answers: Readonly<Record<string, unknown>>;
  readonly tables: Readonly<Record<string, readonly Attributes[]>>;
  /** The directory of a local table, by the paths of its files. */
  readonly files: Readonly<Record<string, Uint8Array>>;
}

export interface Dump extends Contents {
  readonly release: string;
  readonly commit: string;
}

type Line =
  | { readonly feature: string; readonly answers: unknown }
  | { readonly table: string; readonly items: readonly Attributes[] }
  | { readonly file: string; readonly gzip: string };

export function pathOfDump(release: string, folder = DUMPS): string {
  return join(folder, release + SUFFIX);
}

/** Lists the releases that have a dump. */
export function listDumps(): string[] {
  return readdirSync(DUMPS)
    .filter((file) => file.endsWith(SUFFIX))
    .map((file) => file.slice(0, -SUFFIX.length))
    .sort((one, other) => one.localeCompare(other, 'en', { numeric: true }));
}

/** @throws if the release has a dump already */
export function writeDump({ answers, tables, files, ...header }: Dump, folder = DUMPS): void {
  const lines: Line[] = [
    ...Object.entries(answers).map(([feature, answers]) => ({ feature, answers })),
    ...Object.entries(tables).flatMap(([table, all]) =>
      byPartition(all).map((items) => ({ table, items })),
    ),
    ...Object.entries(files).map(([file, bytes]) => ({ file, gzip: base64Of(gzipSync(bytes)) })),
  ];
  const body = lines.map((line) => JSON.stringify(line, encodeBytes));
  const first = JSON.stringify({ ...header, sha256: checksumOf(body) });
  writeFileSync(pathOfDump(header.release, folder), `${[first, ...body].join('\n')}\n`, {
    flag: 'wx',
  });
}

/** @throws if the dump has been edited */
export function readDump(release: string, folder = DUMPS): Dump {
  const path = pathOfDump(release, folder);
  const [first = '', ...body] = readFileSync(path, 'utf8').trimEnd().split(/\r?\n/);
  const { sha256, ...header } = JSON.parse(first);
  if (sha256 !== checksumOf(body)) throw new Error(`${path} has been edited: restore it from git`);
  const answers: Record<string, unknown> = {};
  const tables: Record<string, Attributes[]> = {};
  const files: Record<string, Uint8Array> = {};
  for (const text of body) {
    const line: Line = JSON.parse(text, decodeBytes);
    if ('feature' in line) answers[line.feature] = line.answers;
    else if ('table' in line) tables[line.table] = [...(tables[line.table] ?? []), ...line.items];
    else files[line.file] = gunzipSync(Buffer.from(line.gzip, 'base64'));
  }
  return { ...header, answers, tables, files };
}

/** Returns a row's key as text, such as `default#lock#deploy / hold#lock`. */
export function nameOfRow({ pk, sk }: Attributes): string {
  return `${stringOf(pk)} / ${stringOf(sk)}`;
}

function byPartition(items: readonly Attributes[]): Attributes[][] {
  // Each process has a session, and their lines would outnumber all others.
  const partitions = Map.groupBy(items, ({ pk, sk }) =>
    stringOf(sk) === 'session' ? 'sessions' : stringOf(pk),
  );
  return [...partitions.keys()].sort().map((key) => partitions.get(key) ?? []);
}

/** Looks at the holder's own value, because `value` has been through the `toJSON` of a buffer. */
function encodeBytes(this: Record<string, unknown>, name: string, value: unknown): unknown {
  const own = this[name];
  return own instanceof Uint8Array ? base64Of(own) : value;
}

function decodeBytes(name: string, value: unknown): unknown {
  const isBytes = name === 'B' && typeof value === 'string';
  return isBytes ? new Uint8Array(Buffer.from(value, 'base64')) : value;
}

function base64Of(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64');
}

function checksumOf(lines: readonly string[]): string {
  return createHash('sha256').update(lines.join('\n')).digest('hex');
}
