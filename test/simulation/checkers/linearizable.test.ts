import { describe, expect, it } from 'vitest';
import { completed, type History, unknown } from './history.ts';
import { checkLinearizable } from './linearizable.ts';
import { type RegisterInput, type RegisterOutput, registerModel } from './models.ts';
import { demand } from './verdict.ts';

type RegisterHistory = History<RegisterInput, RegisterOutput>;

const write = (value: number): RegisterInput => ({ kind: 'write', value });
const read: RegisterInput = { kind: 'read' };
const cas = (from: number, to: number): RegisterInput => ({ kind: 'cas', from, to });
const value = (seen: number | null): RegisterOutput => ({ kind: 'value', value: seen });
const written: RegisterOutput = { kind: 'written' };
const refused: RegisterOutput = { kind: 'refused' };

describe('a linearizable register', () => {
  it.each<[string, RegisterHistory]>([
    [
      'allows a read to see a concurrent write',
      [completed('a', 1, 9, write(1), written), completed('b', 2, 3, read, value(1))],
    ],
    [
      'allows a pending write to take effect late',
      [
        unknown('a', 1, write(1)),
        completed('b', 2, 3, read, value(null)),
        completed('b', 4, 5, read, value(1)),
      ],
    ],
    [
      'allows a pending write to never take effect',
      [unknown('a', 1, write(1)), completed('b', 90, 99, read, value(null))],
    ],
    [
      'treats operations that touch in time as concurrent',
      [completed('a', 1, 2, write(1), written), completed('b', 2, 3, read, value(null))],
    ],
    [
      'finds the only order of three concurrent compare-and-sets',
      [
        completed('a', 1, 9, cas(2, 3), written),
        completed('b', 1, 9, cas(1, 2), written),
        completed('c', 1, 9, write(1), written),
        completed('d', 10, 11, read, value(3)),
      ],
    ],
  ])('%s', (_, history) => {
    demand(checkLinearizable(history, registerModel()), 1);
  });
});

describe('a register that is not linearizable', () => {
  it.each<[string, RegisterHistory]>([
    [
      'a stale read',
      [completed('a', 1, 2, write(1), written), completed('b', 3, 4, read, value(null))],
    ],
    [
      'a read of a value that nobody wrote',
      [completed('a', 1, 2, write(1), written), completed('b', 3, 4, read, value(7))],
    ],
    [
      'a pending write that appears and disappears',
      [
        unknown('a', 1, write(1)),
        completed('b', 2, 3, read, value(1)),
        completed('b', 4, 5, read, value(null)),
      ],
    ],
    [
      'a lost update: both compare-and-sets of the same value succeed',
      [
        completed('a', 1, 2, write(1), written),
        completed('b', 3, 6, cas(1, 2), written),
        completed('c', 4, 7, cas(1, 3), written),
      ],
    ],
    [
      'a retried write that takes effect twice',
      [
        completed('a', 1, 2, write(1), written),
        completed('b', 3, 4, write(2), written),
        completed('c', 5, 6, read, value(1)),
      ],
    ],
    [
      'a compare-and-set that is refused although it matches',
      [completed('a', 1, 2, write(1), written), completed('b', 3, 4, cas(1, 2), refused)],
    ],
  ])('is detected by %s', (_, history) => {
    expect(checkLinearizable(history, registerModel())).toMatchObject({
      ok: false,
      anomaly: 'not-linearizable',
    });
  });

  it('is explained by the shortest failing prefix, and the order before it', () => {
    const history: RegisterHistory = [
      completed('a', 1, 2, write(1), written),
      completed('b', 3, 4, read, value(1)),
      completed('c', 3, 8, write(2), written),
      completed('a', 5, 6, read, value(null)),
      completed('a', 9, 10, read, value(2)),
    ];
    const verdict = checkLinearizable(history, registerModel());
    expect(verdict).toMatchObject({
      failing: [history[0], history[1], unknown('c', 3, write(2)), history[3]],
      linearizable: [history[0], history[1]],
    });
    expect(verdict).toHaveProperty(
      'explanation',
      [
        'no order explains read() -> null',
        '  1..2  a  write(1) -> written',
        '  3..4  b  read() -> 1',
        '  3..?  c  write(2) -> unknown',
        '  5..6  a  read() -> null',
        '  Every response before is explained by this order, which leaves 1:',
        '  write(1) -> written; read() -> 1',
      ].join('\n'),
    );
  });
});

describe('the limits of the search', () => {
  it('are reported as undecided, not as a pass', () => {
    const history = Array.from({ length: 30 }, (_, index) =>
      completed(`${index}`, 1, 2, write(index), written),
    );
    expect(checkLinearizable(history, registerModel(), { limit: 20 })).toMatchObject({
      ok: false,
      anomaly: 'undecided',
    });
  });

  it('an empty history passes without facts, which `demand` refuses', () => {
    const verdict = checkLinearizable([], registerModel());
    expect(verdict).toEqual({ ok: true, checked: 0 });
    expect(() => demand(verdict)).toThrow('no evidence');
  });
});
