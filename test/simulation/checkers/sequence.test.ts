import { describe, expect, it } from 'vitest';
import { checkSequence, type SequenceRun, type Take } from './sequence.ts';
import { demand } from './verdict.ts';

const take = (process: string, number: number, calledAt: number, returnedAt: number): Take => ({
  process,
  number,
  calledAt,
  returnedAt,
});

describe('a sequence', () => {
  it('can give out numbers in any order to concurrent calls, and skip some', () => {
    demand(
      checkSequence({ takes: [take('a', 9, 1, 5), take('b', 4, 2, 6)], order: 'real-time' }),
      2,
    );
  });

  it.each<[string, string, SequenceRun]>([
    [
      'number-twice',
      'to concurrent calls',
      { takes: [take('a', 1, 1, 5), take('b', 1, 2, 6)], order: 'none' },
    ],
    [
      'number-not-larger',
      'across processes',
      { takes: [take('a', 2, 1, 2), take('b', 1, 3, 4)], order: 'real-time' },
    ],
    [
      'number-not-larger',
      'within a process',
      { takes: [take('a', 2, 1, 2), take('a', 1, 3, 4)], order: 'process' },
    ],
    [
      'number-out-of-bounds',
      'above the number of calls',
      {
        takes: [take('a', 1, 1, 2), take('b', 3, 3, 4)],
        order: 'real-time',
        gapless: { first: 1, pendingCalls: [5] },
      },
    ],
    [
      'number-out-of-bounds',
      'below the first',
      {
        takes: [take('a', 0, 1, 2)],
        order: 'real-time',
        gapless: { first: 1, pendingCalls: [] },
      },
    ],
  ])('fails with %s: %s', (anomaly, _, run) => {
    expect(checkSequence(run)).toMatchObject({ ok: false, anomaly });
  });

  it('is only checked for the order that it guarantees', () => {
    const blocks = [take('a', 11, 1, 2), take('b', 1, 3, 4), take('a', 12, 5, 6)];
    demand(checkSequence({ takes: blocks, order: 'process' }), 3);
    expect(checkSequence({ takes: blocks, order: 'real-time' }).ok).toBe(false);
    const threads = [take('a', 2, 1, 2), take('a', 1, 3, 4)];
    demand(checkSequence({ takes: threads, order: 'none' }), 2);
  });

  it('can only have gaps for pending calls if it is gapless', () => {
    const takes = [take('a', 1, 1, 2), take('b', 3, 5, 6)];
    const run = { takes, order: 'real-time' } as const;
    demand(checkSequence({ ...run, gapless: { first: 1, pendingCalls: [4] } }), 2);
  });
});
