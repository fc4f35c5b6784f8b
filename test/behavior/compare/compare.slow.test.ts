import { expect, test } from 'vitest';
import type { HoldfastOptions } from '../../../lib/index.ts';
import * as today from '../../mutation/surface.ts';
import { compareLibraries } from './compare.ts';
import { PROGRAM_NAMES, scenarioIds } from './scenario.ts';

test.each(PROGRAM_NAMES)(
  "the program %s runs on today's library, and twice alike",
  async (name) => {
    const { events, differences } = await compareLibraries([`${name}/1/0`], today, today);
    expect(differences).toEqual([]);
    expect(events).toBeGreaterThan(1);
  },
);

test('a changed timeout of requests is a difference', async () => {
  class Impatient extends today.Holdfast {
    constructor(options: HoldfastOptions = {}) {
      super({ ...options, requestTimeoutMs: 100 });
    }
  }
  const ids = scenarioIds(1, 10, ['once']);
  const { differences } = await compareLibraries(ids, today, { ...today, Holdfast: Impatient });
  expect(differences).not.toEqual([]);
});
