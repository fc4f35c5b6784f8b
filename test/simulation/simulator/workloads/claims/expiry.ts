import { sleep } from '../../../../../lib/core/util/clock.ts';
import { DAY_MS } from '../../../../../lib/core/util/durations.ts';
import type { ClaimResult, Request } from '../../../checkers/claims/history.ts';
import { claims } from '../../releases.ts';
import type { Habits, Thread } from '../session.ts';
import { startFunction } from './cold-function.ts';
import type { ClaimRecorder } from './recorder.ts';
import { send } from './requests.ts';

const TAKE = { kind: 'take', owner: 'first', leaseMs: 1_000, limit: 1 } as const;
/** Longer than a lease, and the time that it takes to notice its end. */
const EXPIRED_MS = 6_000;

/**
 * Comes back to claims after their end, and to one that a wrong clock has made overlong. The name is
 * the client's own, because on a shared name others would tidy up first. Runs after the faults.
 */
export async function awaitExpiries(
  recorder: ClaimRecorder,
  thread: Thread,
  habits: Habits,
): Promise<void> {
  const { holdfast, client, random } = thread;
  const own = claims(holdfast, client.name);
  const call = (request: Request): Promise<ClaimResult> =>
    recorder.record({ client, isCalm: true }, request, () => send(own, request));
  for (const kind of ['extend', 'release'] as const) {
    const answer = await call(TAKE);
    const token = answer.kind === 'claimed' ? answer.claim.token : undefined;
    await sleep(client.clock, random.between(0, 2 * EXPIRED_MS));
    await call({ ...TAKE, kind, token });
  }
  await sleep(client.clock, EXPIRED_MS);
  const ahead = claims(startFunction(thread, habits, DAY_MS), client.name, { limit: 2 });
  const stray = { ...TAKE, owner: 'stray', limit: 2 };
  const caller = new AbortController();
  client.clock.startTimer(0, () => caller.abort());
  await recorder
    .record({ client, isClockWrong: true }, stray, () => send(ahead, stray, caller.signal))
    .catch((error) => (error === caller.signal.reason ? undefined : Promise.reject(error)));
  await sleep(client.clock, 500);
  await call(TAKE);
  await sleep(client.clock, EXPIRED_MS);
  await call(TAKE);
}
