import { describe, expect, test } from 'vitest';
import { partitions } from '../../../../lib/api/sharing.ts';
import { aborted } from '../../../../lib/core/util/abort.ts';
import { sleep } from '../../../../lib/core/util/clock.ts';
import { countOf, proposalOf, rotationOf } from '../../../../lib/extras/sharing/assignment.ts';
import type { Hold } from '../../../../lib/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { Stage } from '../../../support/stage/stage.ts';
import { captureWarnings } from '../../../support/stage/warnings.ts';

const MINUTE = 60_000;
const work = ({ signal }: Hold) => aborted(signal);
const hang = () => new Promise<void>(() => {});

describe('members with different numbers of partitions', () => {
  test.each([
    [5, []],
    [10, [/of 2, and new of 4/, /of 4, and old of 2/]],
  ])('for %i minutes', async (minutes, patterns) => {
    const stage = new Stage();
    const warnings = captureWarnings();
    const [old, next] = await stage.processes('old', 'new');
    void partitions(old.holdfast, 'tenants', work, { count: 2 });
    void partitions(next.holdfast, 'tenants', work, { count: 4 });
    await stage.advance(minutes * MINUTE);
    await stage.run(old.holdfast.close());
    await stage.advance(4 * MINUTE);
    expect(warnings.toSorted()).toEqual(patterns.map((each) => expect.stringMatching(each)));
  });

  test('rotate as a member does that publishes no count', () => {
    const first = { id: 'a', value: proposalOf(10_000, 7) };
    const earlier = { id: 'b', value: 3 };
    expect([countOf(first), countOf(earlier), countOf({ id: 'c' })]).toEqual([
      10_000,
      undefined,
      undefined,
    ]);
    expect(rotationOf([first])).toBe(7);
    expect(rotationOf([first, earlier])).toBe(first.value);
  });
});

describe('work that ignores its signal', () => {
  test('keeps its partitions, with one warning for all', async () => {
    const stage = new Stage();
    const warnings = captureWarnings();
    const [a, b] = await stage.processes('a', 'b');
    const moved: number[] = [];
    void partitions(a.holdfast, 'tenants', hang, { count: 6 });
    await stage.advance(5_000);
    void partitions(b.holdfast, 'tenants', (_, number) => moved.push(number), { count: 6 });
    await stage.advance(5 * MINUTE);
    expect(warnings).toEqual([
      expect.stringMatching(/'tenants'.*moves to another.*Pass the signal/),
    ]);
    expect(moved).toEqual([]);
  });

  guarantee(
    'of a leader is reported',
    { without: 'leader-may-ignore-its-signal' },
    async (library) => {
      const stage = new Stage(library);
      const warnings = captureWarnings();
      const stop = new AbortController();
      void stage.process('a').holdfast.election('it').lead('a', hang, { signal: stop.signal });
      await stage.advance(5_000);
      stop.abort();
      await stage.advance(10 * MINUTE);
      return warnings.length === 1;
    },
  );

  test.each(['stops within two minutes', 'has resigned'])('is no problem if it %s', async (how) => {
    const stage = new Stage();
    const warnings = captureWarnings();
    const stop = new AbortController();
    const body = async (hold: Hold) => {
      if (how === 'has resigned') return hold.release().then(hang);
      await aborted(hold.signal);
      await sleep(stage.clock, 2 * MINUTE);
    };
    void stage.process('a').holdfast.election('it').lead('a', body, { signal: stop.signal });
    await stage.advance(5_000);
    stop.abort();
    await stage.advance(10 * MINUTE);
    expect(warnings).toEqual([]);
  });
});
