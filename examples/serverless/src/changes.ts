import { onChanges } from 'holdfast/functions';
import { group } from 'holdfast/group';
import { documents, holdfast, settings, TableName, timeLimit } from './shop.ts';

/** Keeps the item of a status page up to date: seats on offer, and ticket printers online. */
export const handler = holdfast.handler(
  onChanges({
    'config.changed': refresh,
    'group.member-joined': refresh,
    'group.member-left': refresh,
  }),
);

/**
 * Events arrive in any order, and some twice, so this reads the current state. It also runs for
 * members, and then cached settings could overwrite the newer ones of another invocation.
 */
function refresh(): Promise<void> {
  return holdfast.lock('status').using(async (hold) => {
    const { value, stale } = await settings.get({ maxAgeMs: 0 });
    // Lambda then retries the event. No later one may come to correct an old value.
    if (stale) throw new Error('the settings could not be read');
    const { members } = await group(holdfast, 'printers').view();
    const Item = { id: 'status', seats: value.seats, printers: members.map(({ id }) => id) };
    await documents.put(hold.fence({ TableName, Item }), timeLimit());
  });
}
