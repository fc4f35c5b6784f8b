import { describe, expect, it } from 'vitest';
import { ReadLoops } from '../../../../lib/local/crash-test/read-loops.ts';

function repeatRead(times: number, options = { isHelping: false }) {
  const [loops, counts] = [new ReadLoops(options), new Map<string, number>()];
  const helped = Array.from({ length: times }, () => loops.count(counts, { Key: 'a' }));
  return { loops, counts, helped };
}

describe('a default read that is repeated', () => {
  it.each([
    [4, false, false],
    [5, true, false],
    [999, true, false],
    [1_000, true, true],
  ])('%i times is a loop: %s, and endless: %s', (times, hasLoop, hasEndlessLoop) => {
    const { loops, helped } = repeatRead(times);
    expect(loops).toMatchObject({ hasLoop, hasEndlessLoop });
    expect(helped.includes(true)).toBe(hasEndlessLoop);
  });

  it.each([
    [4, false],
    [5, true],
  ])('%i times before a timeout is endless: %s', (times, hasEndlessLoop) => {
    const { loops, counts } = repeatRead(times);
    loops.noteTimeout(counts);
    expect(loops).toMatchObject({ hasEndlessLoop });
  });

  it('gets help from its fifth time on, and another read gets none', () => {
    const { loops, counts, helped } = repeatRead(6, { isHelping: true });
    expect(helped).toEqual([false, false, false, false, true, true]);
    expect(loops.count(counts, { Key: 'b' })).toBe(false);
  });
});
