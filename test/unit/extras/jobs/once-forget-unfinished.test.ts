import { expect, test } from 'vitest';
import { sleep } from '../../../../lib/core/util/clock.ts';
import type { Interceptor } from '../../../../lib/testing/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { loadLibrary } from '../../../mutation/load.ts';
import { nameOfCall, type RequestName } from '../../../support/stage/request-name.ts';
import { allowWarning } from '../../../support/stage/warnings.ts';
import { HOUR_MS, KEY, Payments } from './payments.ts';

const UNFINISHED = { unfinished: true };

/** Holds back the first request of this name, until `meanwhile` has ended. */
function before(name: RequestName, meanwhile: () => Promise<unknown>): Interceptor {
  let work: Promise<unknown> | undefined;
  return async (call, next) => {
    if (nameOfCall(call) !== name) return next();
    work ??= meanwhile();
    await work;
    return next();
  };
}

guarantee(
  'a key that has died or failed is forgotten for good, and its next run is told nothing',
  { without: ['forget-keeps-traces', 'forget-overlooks-a-dead-holder', 'amend-removes-no-trace'] },
  async (library) => {
    const seen = [];
    for (const ending of ['kill', 'interrupt', 'fail'] as const) {
      const stage = new Payments(library);
      await stage[ending]('first');
      const forget = () => stage.run(stage.control.forget(UNFINISHED));
      seen.push(await forget(), await stage.state(), await forget());
      await stage.advance(2 * HOUR_MS);
      await stage.expireResult();
      seen.push(await stage.state());
      await stage.pay('second');
      seen.push(stage.told.at(-1));
    }
    return seen.join() === Array(3).fill('true,forgotten,false,,').join();
  },
);

guarantee(
  'the safe form spares a success, also an expired one whose release was lost',
  { without: ['safe-forget-erases-a-success', 'safe-forget-erases-an-expired-success'] },
  async (library) => {
    const seen = [];
    for (const keepMs of [HOUR_MS, 1_000]) {
      const stage = new Payments(library, { keepMs });
      const first = stage.process('first');
      first.isCutOff = (name) => name === 'released';
      void stage.call(first, () => 'paid');
      await stage.advance(60_000);
      seen.push(await stage.run(stage.control.forget(UNFINISHED)), await stage.state());
    }
    return seen.join() === 'false,succeeded,false,succeeded';
  },
);

guarantee(
  'the safe form spares a kept success that is older than a death',
  { without: 'safe-forget-judges-only-by-tokens' },
  async (library) => {
    const stage = new Payments(library);
    const first = await stage.begin('first', async () => {
      await stage.end({ immediate: true });
      await sleep(stage.clock, 2_000);
    });
    await stage.advance(500);
    await stage.interrupt('second');
    await stage.next(first, 'other');
    expect(await stage.state()).toBe('succeeded');
    return !(await stage.run(stage.control.forget(UNFINISHED)));
  },
);

guarantee(
  'the safe form returns false if a retry succeeds during the call',
  { without: 'safe-forget-reports-a-refused-write' },
  async (library) => {
    const stage = new Payments(library);
    await stage.fail('first');
    const atTable = before('other', () => stage.call(stage.process('second'), () => 'paid'));
    const control = library.onceControl(stage.process('bob', { atTable }).holdfast, KEY);
    const isForgotten = await stage.run(control.forget(UNFINISHED));
    expect(await stage.pay('third')).toBe('paid');
    return !isForgotten;
  },
);

guarantee(
  'a retry that dies during forget() stays on record',
  { without: 'forget-erases-a-newer-death' },
  async (library) => {
    const stage = new Payments(library);
    await stage.interrupt('first');
    const atTable = before('released', () => {
      const second = stage.process('second');
      return stage
        .call(second, async (hold) => {
          void second.holdfast.close();
          throw await hold.whenEnded();
        })
        .then(() => second.holdfast.close());
    });
    const control = library.onceControl(stage.process('bob', { atTable }).holdfast, KEY);
    await stage.run(control.forget());
    expect(stage.told).toHaveLength(2);
    return (await stage.state()) === 'died';
  },
);

test('forget() leaves a running retry alone, which then stores its result', async () => {
  const stage = new Payments(await loadLibrary());
  await stage.interrupt('first');
  await stage.begin('second', () => sleep(stage.clock, 1_000).then(() => 7));
  expect(await stage.run(stage.control.forget(UNFINISHED))).toBe(true);
  const status = await stage.status();
  expect([status?.state, status?.earlierRun]).toEqual(['running', undefined]);
  expect(await stage.pay('third')).toBe(7);
});

test('forgetting a success takes two round trips', async () => {
  const stage = new Payments(await loadLibrary());
  await stage.pay('first');
  const beganMs = stage.clock.monotonicMs();
  expect(await stage.run(stage.control.forget())).toBe(true);
  expect(stage.clock.monotonicMs() - beganMs).toBe(4 * stage.travelMs);
  expect(stage.ledger.names('ada')).toEqual(['read', 'read', 'other']);
});

guarantee(
  'a misspelled `unfinished` erases no success',
  { without: 'misspelled-forget-erases-a-success' },
  async (library) => {
    allowWarning(/did you mean 'unfinished'/);
    const stage = new Payments(library);
    await stage.fail('first');
    await stage.pay('second');
    const codes = [];
    for (const options of [{ unfinshed: true }, { onlyUnfinished: 1 }, { Unfinished: 'true' }]) {
      const forgetting = stage.control.forget(options as never);
      codes.push(await stage.run(forgetting.catch(({ code }) => code)));
    }
    const seen = [...new Set(codes), await stage.pay('third')];
    return seen.join() === 'invalid-argument,second';
  },
);

test.each([
  ['fail', { unfinshed: true }],
  ['pay', { unfinshed: false }],
  ['pay', { unfinshed: true, unfinished: false }],
  ['pay', { force: true }],
] as const)(
  'after a run that would %s, forget(%o) ignores the unknown option',
  async (ending, options) => {
    allowWarning(/forget\(\)/);
    const stage = new Payments(await loadLibrary());
    await stage[ending]('first');
    expect(await stage.run(stage.control.forget(options as never))).toBe(true);
    expect(await stage.state()).toBe('forgotten');
  },
);
