import { expect } from 'vitest';
import { sleep } from '../../../../lib/core/util/clock.ts';
import type { Hold } from '../../../../lib/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { hang } from '../../../support/features/callbacks.ts';
import { collectUntilStable } from '../../../support/garbage.ts';
import { Call } from '../../../support/stage/call.ts';
import { watchTimers } from '../../../support/stage/open-timers.ts';
import { Stage } from '../../../support/stage/stage.ts';

const CALLBACKS = 1_000;

for (const kind of ['using', 'once'] as const) {
  guarantee(
    `a thousand abandoned callbacks of ${kind} leave nothing in the leader around them`,
    {
      without: {
        'stuck-work-never-abandoned': 'leavesNoMemory',
        'stuck-hold-kept-in-memory': 'leavesNoMemory',
      },
    },
    async (library) => {
      const stage = new Stage(library);
      const { holdfast, clock } = stage.process('own');
      const openTimers = watchTimers(clock);
      const references: WeakRef<object>[] = [];
      const work = (hold: Hold) => {
        references.push(new WeakRef(hold), new WeakRef(hold.state.callback?.outer as object));
        return hang();
      };
      const options = { stuckAfterMs: 1_000 };
      const start = (name: string) =>
        kind === 'once'
          ? library.once(holdfast, name, work, options)
          : holdfast.lock(name).using(work, options);
      let timersBefore = 0;
      const lead = async () => {
        await sleep(clock, 20_000);
        const term = sleep(clock, 3_600_000);
        timersBefore = openTimers().length;
        for (let index = 0; index < CALLBACKS; index += 1) start(`item ${index}`).catch(() => {});
        await term;
      };
      new Call(holdfast.election('it').lead('me', lead));
      await stage.advance(200_000);
      expect(references).toHaveLength(2 * CALLBACKS);
      await collectUntilStable(references);
      return {
        leavesNoMemory: references.every((each) => each.deref() === undefined),
        leavesNoTimer: openTimers().length <= timersBefore,
      };
    },
  );
}
