import { expect, test } from 'vitest';
import { guarantee } from '../../../mutation/control.ts';
import type { Process } from '../../../support/stage/simulated-process.ts';
import { Stage } from '../../../support/stage/stage.ts';

const CONTEXT = { getRemainingTimeInMillis: () => 30_000 };
const DAY_MS = 24 * 60 * 60 * 1_000;

/** Takes and releases the lock in one invocation, and returns the token. */
function invoke({ holdfast }: Process): Promise<number> {
  return holdfast.handler(() => holdfast.lock('it').using(({ token }) => token))({}, CONTEXT);
}

/** Returns the requests for each invocation, cold starts included. */
async function takeInTurn(stage: Stage, processes: readonly Process[], pauseMs: number) {
  const rounds = 10;
  for (let round = 0; round < rounds; round += 1) {
    for (const process of processes) {
      await stage.run(invoke(process));
      await stage.advance(pauseMs);
    }
  }
  return processes.flatMap(({ sent }) => sent).length / processes.length / rounds;
}

guarantee(
  'a free lock that functions take in turn costs two requests',
  { without: 'token-from-the-latest-time' },
  async (library) => {
    for (const pauseMs of [0, 130, 700, 90_000]) {
      const stage = new Stage(library);
      const functions = ['a', 'b', 'c'].map((label) => stage.process(label, { mode: 'lambda' }));
      if ((await takeInTurn(stage, functions, pauseMs)) !== 2) return false;
    }
    return true;
  },
);

test('so does one that they share with a service', async () => {
  const stage = new Stage();
  const processes = [stage.process('a', { mode: 'lambda' }), stage.process('service')];
  expect(await takeInTurn(stage, processes, 130)).toBe(2);
});

guarantee(
  "a wall clock that is weeks behind does not lower the tokens of a lock's next row",
  { without: 'token-from-any-wall-clock' },
  async (library) => {
    const stage = new Stage(library);
    const first = await stage.run(invoke(stage.process('a')));
    await stage.advance(8 * DAY_MS);
    for (const { pk, sk } of stage.table.snapshot()) {
      await stage.run(stage.table.write({ kind: 'delete', key: { pk, sk } }));
    }
    const behind = stage.process('b', { wallOffsetMs: -30 * DAY_MS });
    await stage.run(behind.holdfast.lock('other').explain());
    return (await stage.run(invoke(behind))) > first;
  },
);
