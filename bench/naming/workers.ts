import { mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { resultOf, startWorker } from '../../test/support/system/processes.ts';
import type { Work } from './worker.ts';

/** Numbers that several processes were given. */
export interface Yield {
  /** Sorted. */
  readonly given: BigInt64Array;
  readonly requests: number;
  readonly elapsedMs: number;
}

/** Runs the same work in several child processes at once. */
export async function runWorkers(
  processes: number,
  work: Omit<Work, 'file'>,
  nowMs: () => number,
): Promise<Yield> {
  using temporary = mkdtempDisposableSync(join(tmpdir(), 'holdfast-bench-'));
  const folder = temporary.path;
  const startedMs = nowMs();
  const files = Array.from({ length: processes }, (_, index) => join(folder, `${index}`));
  const requests = await Promise.all(files.map((file) => countRequests({ ...work, file })));
  const elapsedMs = nowMs() - startedMs;
  const given = new BigInt64Array(processes * work.count);
  for (const [index, file] of files.entries()) {
    const bytes = readFileSync(file);
    const part = new BigInt64Array(bytes.buffer, bytes.byteOffset, work.count);
    given.set(part, index * work.count);
  }
  return { given: given.sort(), requests: requests.reduce((a, b) => a + b, 0), elapsedMs };
}

/** Counts equal neighbors. */
export function duplicatesIn(sorted: BigInt64Array): number {
  let duplicates = 0;
  for (let index = 1; index < sorted.length; index += 1) {
    if (sorted[index] === sorted[index - 1]) duplicates += 1;
  }
  return duplicates;
}

async function countRequests(work: Work): Promise<number> {
  const { code, stdout } = await resultOf(startWorker(work));
  if (code !== 0) throw new Error(`a worker ended with ${code}`);
  return JSON.parse(stdout.trim().split('\n').at(-1) ?? '{}').requests;
}
