import { describe, expect, it } from 'vitest';
import { checkExclusion } from './exclusion.ts';
import { demand } from './verdict.ts';

const held = (holder: string, token: number, fromMs: number, safeUntilMs: number) => ({
  holder,
  token,
  fromMs,
  safeUntilMs,
});

describe('mutual exclusion in true time', () => {
  it('allows a holder to start at the moment when the last one ends', () => {
    demand(checkExclusion([held('b', 2, 10, 20), held('a', 1, 0, 10)]), 2);
  });

  it('names both holders and the time of their overlap', () => {
    expect(checkExclusion([held('a', 1, 0, 15), held('b', 2, 10, 20)])).toEqual({
      ok: false,
      anomaly: 'two-holders',
      explanation:
        'a (token 1) took itself for the holder from 0 to 15 ms, and ' +
        'b (token 2) took itself for the holder from 10 to 20 ms: 5 ms at the same time',
    });
  });

  it('finds an overlap with a long hold, even after a short one', () => {
    const verdict = checkExclusion([
      held('a', 1, 0, 90),
      held('b', 2, 95, 99),
      held('c', 3, 30, 31),
    ]);
    expect(verdict.ok || verdict.explanation).toMatch(/^a \(token 1\).*c \(token 3\)/);
  });
});
