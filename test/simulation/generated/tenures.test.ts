import { expect, it } from 'vitest';
import { expectFound } from '../../mutation/control.ts';
import { loadLibrary } from '../../mutation/load.ts';
import type { Body, Operation, Program, Step } from './program.ts';
import { runProgram } from './run.ts';

function using(...body: Body): Step {
  return { kind: 'using', resource: 'a', isReentrant: false, limit: undefined, body };
}

function transact(call: Operation['call']): Step {
  return { kind: 'transact', hasSignal: false, operations: [{ call, isAwaited: true }] };
}

function withWaiter(step: Step): Program {
  const tasks = [
    { atMs: 0, body: [using(step)] },
    { atMs: 10, body: [using()] },
  ];
  return { actors: [{ platform: { kind: 'service' }, leaseMs: undefined, isFlaky: false, tasks }] };
}

it.each(['throw', 'false-check'] as const)(
  'a lock may pass on while the rejection of a transaction is on its way: %s',
  async (call) => {
    const program = withWaiter({ kind: 'batch', body: [transact(call)] });
    const { violation, reached } = await runProgram(await loadLibrary(), program);
    expect(violation).toBeUndefined();
    expect(reached['nested call outlives a throw']).toBe(1);
  },
);

it('a lock must not pass on while a transaction still runs', async () => {
  const program = withWaiter({ kind: 'detach', body: [transact('put')] });
  const bug = 'transaction-outlives-the-lock';
  const { violation } = await runProgram(await loadLibrary(bug), program);
  expectFound(bug, violation?.message, /beside running work/);
  expect((await runProgram(await loadLibrary(), program)).violation).toBeUndefined();
});

it('a run that began with overlap keeps it when a process without that option takes over', async () => {
  const service = (overlap: boolean, ...body: Body): Program['actors'][number] => ({
    platform: { kind: 'service' },
    leaseMs: undefined,
    isFlaky: false,
    tasks: [{ atMs: overlap ? 0 : 6_000, body: [{ kind: 'schedule', overlap, ms: 40_000, body }] }],
  });
  const leftRunning = using({ kind: 'work', ms: 22_000, onAbort: 'ignores' });
  const actors = [
    service(true, { kind: 'fault', fault: 'kill', afterMs: 0, ms: 0 }, leftRunning),
    service(false, {
      kind: 'all',
      branches: [[{ kind: 'work', ms: 100, onAbort: 'ignores' }, { kind: 'throw' }], [leftRunning]],
    }),
  ];
  const { violation, reached } = await runProgram(await loadLibrary(), { actors });
  expect(violation).toBeUndefined();
  expect(reached['overlapping run is taken over']).toBe(1);
});
