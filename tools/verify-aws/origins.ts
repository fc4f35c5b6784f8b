import { broken, type Finding, holds } from '../admin/verify/finding.ts';
import { WATCHED } from './app/names.ts';
import type { Deployment } from './deployment.ts';

/** Time for an event that has wrongly matched to follow the others, which were sent after it. */
const STRAGGLER_MS = 20_000;

/** Tables on one bus rely on a pattern that lists an origin. */
export async function checkOrigins(deployment: Deployment): Promise<Finding> {
  await deployment.untilEventsFlow();
  await deployment.announceRelease(WATCHED.otherOrigin, `Other${deployment.outputs.Origin}`);
  await deployment.announceRelease(WATCHED.ownOrigin, deployment.outputs.Origin);
  await deployment.until(`the event ${WATCHED.ownOrigin}`, () =>
    deployment.hasReceived('lock.released', WATCHED.ownOrigin),
  );
  await deployment.pause(STRAGGLER_MS);
  return (await deployment.hasReceived('lock.released', WATCHED.otherOrigin))
    ? broken("the subscriber has got another table's event")
    : holds('a rule has passed its own origin, and no other');
}
