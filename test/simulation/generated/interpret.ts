import { EventEmitter } from 'node:events';
import { sleep } from '../../../lib/core/util/clock.ts';
import { ProgramError } from './calls.ts';
import { runHoldStep } from './hold-steps.ts';
import { runOnce, runSchedule } from './job-steps.ts';
import { NEVER } from './lifetimes.ts';
import { runJoin, runLeave, runUpdate } from './member-steps.ts';
import { runPoll } from './poll-step.ts';
import type { Body, Fault, Step } from './program.ts';
import { runRead } from './read-step.ts';
import { runTransact } from './transact-step.ts';
import type { Scope } from './world.ts';

const LATE_COPY_MS = 9_000;

/** Runs steps one after another. Returns `'return'` if they end their function early. */
export async function interpret(body: Body, scope: Scope): Promise<unknown> {
  const { world, instance } = scope;
  instance.running += 1;
  try {
    for (const step of body) {
      world.verdict.count(step.kind);
      world.tenures.sample(instance);
      if (step.kind === 'return') return 'return';
      if (step.kind !== 'catch') await runStep(step, scope);
      else if ((await interpret(step.body, scope).catch(ignore)) === 'return') return 'return';
    }
    return undefined;
  } finally {
    instance.running -= 1;
  }
}

function ignore(): void {}

function runStep(step: Exclude<Step, { kind: 'return' | 'catch' }>, scope: Scope): unknown {
  switch (step.kind) {
    case 'work':
      return work(step, scope);
    case 'throw':
      throw new ProgramError('the program throws');
    case 'detach':
      return void interpret(step.body, scope).catch(ignore);
    case 'emit':
      return new EventEmitter()
        .on('changed', () => void interpret(step.body, scope).catch(ignore))
        .emit('changed');
    case 'timebox':
      return timebox(step, scope);
    case 'poll':
      return runPoll(step, scope);
    case 'prefetch':
    case 'memoize':
    case 'refresh':
      return runRead(step, scope);
    case 'batch':
      return Promise.all([1, 2].map(() => interpret(step.body, scope)));
    case 'all':
      return Promise.all(step.branches.map((branch) => interpret(branch, scope)));
    case 'race':
      return Promise.race(step.branches.map((branch) => interpret(branch, scope)));
    case 'allSettled':
      return Promise.allSettled(step.branches.map((branch) => interpret(branch, scope)));
    case 'enqueue':
      return enqueue(step.body, scope);
    case 'close':
    case 'stop': {
      const stopping = step.kind === 'close' ? close(scope) : scope.stopSchedule?.();
      return step.isAwaited ? stopping : void stopping?.catch(ignore);
    }
    case 'join':
      return runJoin(step, scope);
    case 'update':
      return runUpdate(step.limit, scope);
    case 'leave':
      return step.isAwaited ? runLeave(scope) : void runLeave(scope).catch(ignore);
    case 'once':
      return runOnce(step, scope);
    case 'schedule':
      return runSchedule(step, scope);
    case 'transact':
      return runTransact(step, scope);
    case 'fault':
      return strike(step, scope);
    default:
      return runHoldStep(step, scope);
  }
}

async function work({ ms, onAbort }: Step & { kind: 'work' }, scope: Scope): Promise<void> {
  const signal = onAbort === 'ignores' ? undefined : scope.held?.hold.signal;
  await sleep(scope.instance.clock, ms, signal);
  if (onAbort === 'throws') signal?.throwIfAborted();
}

function timebox({ ms, throws, body }: Step & { kind: 'timebox' }, scope: Scope): Promise<unknown> {
  // The program isn't over before the timer, which keeps its round of a poller in memory.
  scope.instance.running += 1;
  const timer = sleep(scope.instance.clock, ms).then(() => {
    scope.instance.running -= 1;
    if (throws) throw new ProgramError('the program times out');
  });
  return Promise.race([interpret(body, scope), timer]);
}

function enqueue(body: Body, scope: Scope): Promise<unknown> {
  const { queue } = scope;
  const next = () => {
    const task = queue.tasks.shift();
    if (task === undefined) queue.startedBy = undefined;
    else void task().finally(next);
  };
  return new Promise((resolve, reject) => {
    queue.tasks.push(() => interpret(body, { ...scope, ...queue.startedBy }).then(resolve, reject));
    if (queue.startedBy !== undefined) return;
    queue.startedBy = { context: scope.context, callbacks: scope.callbacks, calls: scope.calls };
    next();
  });
}

async function close(scope: Scope): Promise<void> {
  const { world, instance } = scope;
  const isFirst = instance.closedAtMs === NEVER;
  if (isFirst) instance.closedAtMs = world.verdict.nowMs;
  const call = { name: 'close', span: world.beginSpan(scope) };
  const report = await world.calls.make(call, () => instance.holdfast.close());
  if (!isFirst) return;
  world.tenures.sample(instance);
  world.tenures.audit();
  await world.tenures.checkReport(instance, report);
}

function strike(step: Fault, { world, instance }: Scope): void {
  if (world.struck.has(step)) return;
  world.struck.add(step);
  const { host } = instance;
  const begin = () => {
    world.verdict.count(step.fault);
    if (step.fault === 'kill') return instance.kill();
    host.troubledAtMs = Math.min(host.troubledAtMs, world.verdict.nowMs);
    if (step.fault === 'pause') return instance.pause?.(step.ms);
    if (step.fault === 'clock-jump') return instance.jump?.(step.ms);
    if (step.fault === 'late-copies') {
      const copies = host.network.onEvery({ kind: 'duplicate', afterMs: LATE_COPY_MS });
      return world.after(step.ms, () => copies.end());
    }
    host.network.isolate(step.fault === 'outage' ? 'both-ways' : 'answers-only');
    world.after(step.ms, () => host.network.heal());
  };
  if (step.afterMs === 0 && step.fault !== 'kill' && step.fault !== 'pause') begin();
  else world.after(step.afterMs, begin);
}
