import { expect, test } from 'vitest';
import { Stage } from '../../../support/stage/stage.ts';
import { calls, declareLongRunningTests, type Work } from '../../election/long-running.ts';

declareLongRunningTests('partitions');

test("a partition's signal aborts at once, also while the table is silent", async () => {
  const stage = new Stage();
  const a = stage.process('a');
  const stop = new AbortController();
  let signal: AbortSignal | undefined;
  const work: Work = (hold) => {
    signal = hold?.signal;
  };
  void calls().partitions(a.holdfast, work, stop.signal);
  await stage.advance(500);
  a.isCutOff = () => true;
  await stage.advance(1_000);
  stop.abort();
  await stage.advance(1);
  expect(signal?.aborted).toBe(true);
});
