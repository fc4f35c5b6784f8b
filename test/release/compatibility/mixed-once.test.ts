import { describe, expect, test } from 'vitest';
import { loadLibrary } from '../../mutation/load.ts';
import { Stage } from '../../support/stage/stage.ts';
import { load, RELEASED } from './releases.ts';

const today = await loadLibrary();

describe('once beside the latest release', () => {
  const earlier = load(RELEASED, '', '/once');

  test.each([
    ['that release', earlier, today],
    ["today's code", today, earlier],
  ])('a run of %s between a read and a take is not repeated', async (_, first, second) => {
    for (const byMs of [100, 300, 600, 900]) {
      const stage = new Stage();
      const a = stage.process('a', { library: first, wallOffsetMs: -2_000 });
      const b = stage.process('b', { library: second, wallOffsetMs: 900 });
      const runs: string[] = [];
      b.next('taken', { kind: 'delay', byMs });
      const late = second.once(b.holdfast, 'it', () => runs.push('b'));
      await stage.advance(20);
      const quick = first.once(a.holdfast, 'it', () => runs.push('a'));
      await stage.run(Promise.all([quick, late]));
      expect(runs).toEqual(['a']);
    }
  });
});
