/** A positive `timeoutMs` is a deadline, also while other calls fill all connections. */
import assert from 'node:assert/strict';
import { test } from 'vitest';
import { guarantee } from '../mutation/control.ts';
import { type Library, loadLibrary } from '../mutation/load.ts';
import { allowWarning } from '../support/stage/warnings.ts';
import type { Subject } from './subject.ts';
import { SUBJECTS } from './subjects.ts';
import { type Outcome, Trial } from './trial.ts';

const TIMEOUT_MS = 3_000;
const REQUEST_TIMEOUT_MS = 1_000;
/** Two sockets serve ten requests a second, so these calls fill them for half a minute. */
const CROWD = 300;
const TRAVEL_MS = 100;

/** The calls that wait for other processes, or acquire a hold. */
const WAITING = Object.entries(SUBJECTS).filter(
  ([name, { takes, occupy, supply }]) =>
    takes?.includes('timeoutMs') &&
    ((occupy ?? supply) !== undefined || /cquire$|using$|^RateLimit.take$|cancel$/.test(name)),
);

async function callBehindCrowd(
  lib: Library,
  subject: Subject,
  state: 'free' | 'blocked',
): Promise<Outcome> {
  const trial = new Trial(lib, { processes: { caller: { sockets: 2 } } });
  await trial[state](subject);
  trial.stage.travelMs = TRAVEL_MS;
  for (let key = 0; key < CROWD; key += 1) void trial.context.holdfast.lock(`${key}`).tryAcquire();
  return trial.end(trial.call({ timeoutMs: TIMEOUT_MS }));
}

test.each(WAITING)('%s ends in time behind full sockets', async (_, subject) => {
  allowWarning('HOLDFAST_KEEPS_FAILING');
  for (const state of ['free', 'blocked'] as const) {
    const { how, ms } = await callBehindCrowd(await loadLibrary(), subject, state);
    assert.ok(ms <= TIMEOUT_MS + REQUEST_TIMEOUT_MS, `${state}: ${how} after ${ms} ms`);
    if (state === 'free') assert.notEqual(how, 'acquire-timeout');
  }
});

guarantee(
  'a call without a connection fails at its timeoutMs, and says what to do',
  { without: { 'late-call-gets-a-socket': 'failsThen' } },
  async (lib) => {
    const outcomes: Outcome[] = [];
    for (const name of ['Holdable.using', 'Holdable.tryAcquire', 'once', 'RateLimit.take']) {
      outcomes.push(await callBehindCrowd(lib, SUBJECTS[name] as Subject, 'free'));
    }
    return {
      failsThen: outcomes.every(({ ms }) => ms === TIMEOUT_MS),
      blamesNoHolder: outcomes.every(({ how }) => how === 'store-unavailable'),
      advises: outcomes.every(({ error }) => /fewer calls at once, or allow more/.test(`${error}`)),
    };
  },
);
