import { Holdfast } from 'holdfast';
import { config } from 'holdfast/config';
import { group } from 'holdfast/group';
import { ids, names, sequence, slots } from 'holdfast/naming';
import { once } from 'holdfast/once';
import { rateLimit } from 'holdfast/rate-limit';
import { claims, latch, locks, readWriteLock, semaphore } from 'holdfast/recipes';

/** Long, because this function also runs against moto, which serves one request at a time. */
const requestTimeoutMs = 5_000;
const nothing = async () => {};

interface ClientEvent {
  readonly namespace?: string;
  /** Begins each name, so that a second invocation doesn't meet the rows of the first. */
  readonly prefix?: string;
}

/** Uses every kind of row that a function can, so that the grant of `connect` must cover them. */
export async function client({ namespace, prefix = '' }: ClientEvent, context: object) {
  await using holdfast = new Holdfast({ namespace, requestTimeoutMs });
  await holdfast.handler<object, unknown, object>(async () => {
    await holdfast.lock(`${prefix}door`).using(nothing);
    await (await holdfast.election(`${prefix}boss`).campaign('me')).resign();
    const limits = config(holdfast, `${prefix}limits`);
    await limits.publish({ n: 1 });
    await limits.publish({ n: 2 }, { rollout: { steps: [{ percent: 50, forMs: 3_600_000 }] } });
    await locks(holdfast, [`${prefix}left`, `${prefix}right`]).using(nothing);
    await semaphore(holdfast, `${prefix}pool`, { permits: 2 }).using(nothing);
    await readWriteLock(holdfast, `${prefix}file`).write.using(nothing);
    await latch(holdfast, `${prefix}ready`, { count: 1 }).countDown('part');
    await (await slots(holdfast, `${prefix}shards`, { size: 2 }).acquire()).release();
    const jobs = claims(holdfast, `${prefix}jobs`);
    // The second, shorter take replaces the row, which needs another permission than the first.
    for (const leaseMs of [60_000, 1_000]) await jobs.tryAcquire({ owner: 'me', leaseMs });
    await jobs.release({ owner: 'me' });
    await sequence(holdfast, `${prefix}tickets`).next();
    await ids(holdfast, `${prefix}orders`).ready();
    await names(holdfast, `${prefix}users`).claim('ada', { owner: 'me' });
    await once(holdfast, `${prefix}job`, nothing);
    await rateLimit(holdfast, `${prefix}api`, { limit: 1, perMs: 1_000 }).take('key');
    await (await group(holdfast, `${prefix}visitors`).join()).leave();
  })({}, context);
}
