import { describe, expect, it } from 'vitest';
import { fencedMutexModel, type MutexInput, type MutexOutput } from './fenced-mutex.ts';
import { completed, type History, unknown } from './history.ts';
import { checkLinearizable } from './linearizable.ts';
import { narrowByTokens } from './token-order.ts';
import { demand } from './verdict.ts';

type MutexHistory = History<MutexInput, MutexOutput>;

const acquire: MutexInput = { kind: 'acquire' };
const release = (token: number): MutexInput => ({ kind: 'release', token });
const granted = (token: number): MutexOutput => ({ kind: 'granted', token });
const done: MutexOutput = { kind: 'done' };
const lost: MutexOutput = { kind: 'lost' };

describe('a fenced lock', () => {
  it.each<[string, MutexHistory]>([
    [
      'can be taken from a holder whose lease has expired',
      [
        completed('a', 1, 2, acquire, granted(1)),
        completed('b', 3, 4, acquire, granted(2)),
        completed('a', 5, 6, release(1), lost),
        completed('b', 7, 8, release(2), done),
      ],
    ],
    [
      'can be taken after a pending release',
      [
        completed('a', 1, 2, acquire, granted(1)),
        unknown('a', 3, release(1)),
        completed('b', 4, 5, acquire, granted(2)),
      ],
    ],
    [
      'can be held by a pending acquire',
      [unknown('a', 1, acquire), completed('a', 2, 3, release(1), done)],
    ],
  ])('%s', (_, history) => {
    demand(checkLinearizable(history, fencedMutexModel));
  });
});

describe('a broken fenced lock', () => {
  it.each<[string, MutexHistory]>([
    [
      'grants the same token twice',
      [completed('a', 1, 2, acquire, granted(1)), completed('b', 3, 4, acquire, granted(1))],
    ],
    [
      'grants a smaller token later',
      [
        completed('a', 1, 2, acquire, granted(2)),
        completed('a', 3, 4, release(2), done),
        completed('b', 5, 6, acquire, granted(1)),
      ],
    ],
    [
      'is released by a late request of the old holder',
      [
        completed('a', 1, 2, acquire, granted(1)),
        completed('b', 3, 4, acquire, granted(2)),
        completed('a', 5, 6, release(1), done),
      ],
    ],
    [
      'reports a loss although nobody else took the lock',
      [completed('a', 1, 2, acquire, granted(1)), completed('a', 3, 4, release(1), lost)],
    ],
  ])('%s', (_, history) => {
    expect(checkLinearizable(history, fencedMutexModel)).toMatchObject({
      anomaly: 'not-linearizable',
    });
  });
});

describe('a history narrowed by its tokens', () => {
  it('can be checked even if dozens waited and the last one was served first', () => {
    const waiters = 40;
    const history = Array.from({ length: waiters }, (_, waiter) =>
      completed(`${waiter}`, waiter, 1_000 - waiter, acquire, granted(waiters - waiter)),
    );
    const limit = 10_000;
    const asItIs = checkLinearizable(history, fencedMutexModel, { limit });
    expect(asItIs).toMatchObject({ anomaly: 'undecided' });
    demand(checkLinearizable(narrowByTokens(history), fencedMutexModel, { limit }), waiters);
  });

  it('is unchanged if the order of tokens contradicts that of calls', () => {
    const history = [
      completed('a', 1, 2, acquire, granted(2)),
      completed('b', 3, 4, acquire, granted(1)),
    ];
    expect(narrowByTokens(history)).toBe(history);
  });
});
