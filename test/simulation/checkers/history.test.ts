import { describe, expect, it } from 'vitest';
import { excerpt } from './excerpt.ts';
import { completed, precedes, prefixUntil, unknown } from './history.ts';
import { HistoryRecorder } from './recorder.ts';
import { allOf, demand, failed, passed } from './verdict.ts';

describe('history', () => {
  it('orders operations only if one returned before the other was called', () => {
    const first = completed('a', 1, 3, 'x', 'done');
    expect(precedes(first, completed('b', 4, 5, 'y', 'done'))).toBe(true);
    expect(precedes(first, completed('b', 3, 5, 'y', 'done'))).toBe(false);
    expect(precedes(unknown('a', 1, 'x'), first)).toBe(false);
  });

  it('refuses an operation that returns before its call', () => {
    expect(() => completed('a', 2, 1, 'x', 'done')).toThrow(RangeError);
  });

  it('can be cut to a prefix, in which pending operations are unknown', () => {
    const history = [
      completed('a', 1, 2, 'x', 'done'),
      completed('b', 2, 9, 'y', 'done'),
      completed('c', 5, 6, 'z', 'done'),
    ];
    expect(prefixUntil(history, 2)).toEqual([history[0], unknown('b', 2, 'y')]);
  });
});

describe('recorder', () => {
  it('records responses and pending operations, but none without an effect', () => {
    const recorder = new HistoryRecorder<string, string>();
    const returned = recorder.call('a', 'x');
    recorder.call('b', 'y');
    const refused = recorder.call('c', 'z');
    returned.returned('done');
    refused.hadNoEffect();
    expect(recorder.history()).toEqual([completed('a', 1, 4, 'x', 'done'), unknown('b', 2, 'y')]);
  });

  it('refuses to end an operation twice', () => {
    const pending = new HistoryRecorder<string, string>().call('a', 'x');
    pending.returned('done');
    expect(() => pending.returned('done')).toThrow('ended twice');
    expect(() => pending.hadNoEffect()).toThrow('ended twice');
  });
});

describe('excerpt', () => {
  it('prints one aligned line per operation, with unknown outcomes marked', () => {
    const history = [unknown('client 2', 12, 'y'), completed('a', 1, 3, 'x', 'done')];
    expect(excerpt(history)).toBe(
      '  1..3   a         "x" -> "done"\n  12..?  client 2  "y" -> unknown',
    );
  });

  it('reports the number of omitted operations', () => {
    const history = Array.from({ length: 20 }, (_, call) => unknown('a', call, call));
    const lines = excerpt(history, { lines: 2 }).split('\n');
    expect(lines).toEqual([
      '  (18 earlier)',
      '  18..?  a  18 -> unknown',
      '  19..?  a  19 -> unknown',
    ]);
  });
});

describe('verdict', () => {
  it('fails without evidence, even if there is no anomaly', () => {
    expect(() => demand(passed(3), 3)).not.toThrow();
    expect(() => demand(passed(0))).toThrow('no evidence');
    expect(() => demand(passed(2), 3)).toThrow('no evidence: 2 facts were checked, 3 are demanded');
    expect(() => demand(failed('stale', 'a saw 1 after 2'))).toThrow('stale: a saw 1 after 2');
  });

  it('combines checks to the first failure, or to the sum of their facts', () => {
    const bad = failed('stale', 'because');
    const [one, two] = [() => passed(1), () => passed(2)];
    expect(allOf(one, two)).toEqual(passed(3));
    expect(
      allOf(
        one,
        () => bad,
        () => failed('later', ''),
      ),
    ).toBe(bad);
  });
});
