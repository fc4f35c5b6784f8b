import { expect, it } from 'vitest';
import * as library from '../../mutation/surface.ts';
import type { Program, Step } from './program.ts';
import { runProgram } from './run.ts';

/** Its caller gives up, and its error can only be stored after the outage. */
const ABANDONED_RUN: Step = {
  kind: 'once',
  key: 'brief',
  limit: { by: 'signal', ms: 2_000 },
  body: [
    { kind: 'fault', fault: 'outage', afterMs: 0, ms: 7_500 },
    { kind: 'join', hasFixedId: false, stays: false, limit: undefined, body: [] },
  ],
};

const LATE_ERROR: Program = {
  actors: [
    {
      platform: {
        kind: 'function',
        variant: 'overlapping',
        isWrapped: true,
        timeoutMs: 3_000,
        killLateMs: 0,
      },
      leaseMs: undefined,
      isFlaky: false,
      tasks: [{ atMs: 0, body: [ABANDONED_RUN] }],
    },
  ],
};

/** Runs the program, and passes each call of the newcomer through `alter`. */
function runWithNewcomer(alter: (call: () => Promise<unknown>) => Promise<unknown>) {
  let calls = 0;
  const once = (...given: Parameters<typeof library.once>) =>
    calls++ === 0 ? library.once(...given) : alter(() => library.once(...given));
  return runProgram({ ...library, once: once as typeof library.once }, LATE_ERROR);
}

it('a newcomer may get the error of a run that it has waited for', async () => {
  const { violation, reached } = await runProgram(library, LATE_ERROR);
  expect(violation).toBeUndefined();
  expect(reached['newcomer waits for a failed run']).toBe(1);
});

it('a key is blocked if the next call gets that error, too', async () => {
  let first: Promise<unknown> | undefined;
  const { violation } = await runWithNewcomer((call) => (first ??= call()));
  expect(violation?.message).toMatch(/once 'brief' is blocked.*of group 'servers'/);
});

it('a key is blocked if a newcomer gets an error that no run has thrown', async () => {
  const { violation } = await runWithNewcomer((call) =>
    call().catch(() => Promise.reject(new Error('another error'))),
  );
  expect(violation?.message).toMatch(/once 'brief' is blocked.*another error/);
});
