import { Holdfast } from 'holdfast';
import { config } from 'holdfast/config';
import { group } from 'holdfast/group';
import { ids, names, sequence, slots } from 'holdfast/naming';
import { once } from 'holdfast/once';
import { rateLimit } from 'holdfast/rate-limit';
import { latch, locks, readWriteLock, semaphore } from 'holdfast/recipes';

/** The check of deployments runs this on moto, which serves one request at a time. */
const requestTimeoutMs = 5_000;
const nothing = async () => {};

/** Uses every kind of row that a function can, so that the grant of `connect` must cover them. */
export async function client({ namespace }: { namespace?: string }, context: object) {
  await using holdfast = new Holdfast({ namespace, requestTimeoutMs });
  await holdfast.handler<object, unknown, object>(async () => {
    await holdfast.lock('door').using(nothing);
    await (await holdfast.election('boss').campaign('me')).resign();
    const limits = config(holdfast, 'limits');
    await limits.publish({ n: 1 });
    await limits.publish({ n: 2 }, { rollout: { steps: [{ percent: 50, forMs: 3_600_000 }] } });
    await locks(holdfast, ['left', 'right']).using(nothing);
    await semaphore(holdfast, 'pool', { permits: 2 }).using(nothing);
    await readWriteLock(holdfast, 'file').write.using(nothing);
    await latch(holdfast, 'ready', { count: 1 }).countDown();
    await (await slots(holdfast, 'shards', { size: 2 }).acquire()).release();
    await sequence(holdfast, 'tickets').next();
    await ids(holdfast, 'orders').ready();
    await names(holdfast, 'users').claim('ada', { owner: 'me' });
    await once(holdfast, 'job', nothing);
    await rateLimit(holdfast, 'api', { limit: 1, perMs: 1_000 }).take('key');
    await (await group(holdfast, 'visitors').join()).leave();
  })({}, context);
}
