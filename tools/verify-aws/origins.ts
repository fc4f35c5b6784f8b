import { broken, type Finding, holds } from '../admin/verify/finding.ts';
import { WATCHED } from './app/names.ts';
import type { Deployment } from './deployment.ts';

/** Time for an event that has wrongly matched to follow the others, which were sent after it. */
const STRAGGLER_MS = 20_000;

/** Tables on one bus rely on a pattern that lists an origin beside `{ exists: false }`. */
export async function checkOrigins(deployment: Deployment): Promise<Finding> {
  await deployment.untilEventsFlow();
  await deployment.announceRelease(WATCHED.otherOrigin, `Other${deployment.outputs.Origin}`);
  await deployment.announceRelease(WATCHED.ownOrigin, deployment.outputs.Origin);
  await deployment.announceRelease(WATCHED.noOrigin, undefined);
  for (const name of [WATCHED.ownOrigin, WATCHED.noOrigin]) {
    await deployment.until(`the event ${name}`, () =>
      deployment.hasReceived('lock.released', name),
    );
  }
  await deployment.pause(STRAGGLER_MS);
  return (await deployment.hasReceived('lock.released', WATCHED.otherOrigin))
    ? broken("the subscriber has got another table's event")
    : holds('a rule has passed its own origin and an event without one, and no other origin');
}
