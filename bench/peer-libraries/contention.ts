import type { Figure, Scale } from '../common/report.ts';
import { median, range } from '../common/statistics.ts';
import type { Field } from './field.ts';
import type { Library } from './libraries.ts';

const CONTEST_MS = 4_000;
const ROUNDS = 3;

export const CONTENTION_METHOD =
  `median of ${ROUNDS} runs of ${CONTEST_MS / 1_000} s; ` +
  'each client takes the lock again and again, and holds it for 5 ms';

/**
 * Lets `size` clients of each library compete for one lock. Libraries take turns several times, so
 * a slow moment of the machine affects all of them.
 */
export async function contention(field: Field, size: number, scale: Scale): Promise<Figure[]> {
  if (scale === 'quick' && size > 10) return [];
  const [rounds, durationMs] = scale === 'quick' ? [1, 300] : [ROUNDS, CONTEST_MS];
  const runs: Figure[] = [];
  for (let round = 0; round < rounds; round += 1) {
    for (const library of field.libraries) {
      if (library.waits !== false) runs.push(...(await contest(field, library, size, durationMs)));
    }
  }
  return runs.slice(0, runs.length / rounds).map(({ name, unit }) => {
    const values = runs.filter((run) => run.name === name).map(({ value }) => value);
    return { name, unit, value: median(values), spread: range(values, 1) };
  });
}

function contest(
  field: Field,
  library: Library,
  size: number,
  durationMs: number,
): Promise<Figure[]> {
  return field.withOne(library, async (worker, way) => {
    await worker.tell('join', size);
    const before = await way.count();
    const { grants, served, longestWaitMs, busyShare } = await worker.tell('contend', durationMs);
    const requests = (await way.count()) - before;
    const { name } = library;
    return [
      { name: `${name}: grants`, value: (1_000 * grants) / durationMs, unit: 'a second' },
      { name: `${name}: requests`, value: requests / Math.max(1, grants), unit: 'a grant' },
      { name: `${name}: served`, value: served, unit: `of ${size}` },
      { name: `${name}: longest wait`, value: longestWaitMs, unit: 'ms' },
      { name: `${name}: event loop busy`, value: 100 * busyShare, unit: '%' },
    ];
  });
}
