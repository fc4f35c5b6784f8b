/** What the reference of groups says under "After an outage". */
import { expect, test } from 'vitest';
import { group } from '../../lib/group/index.ts';
import { VirtualTable } from '../../lib/testing/index.ts';
import { captureWarnings } from '../support/stage/warnings.ts';

test.each([
  { when: 'its read has just failed, and its own sweep removes one', listed: 4 },
  { when: 'its read failed 14 seconds ago', idleMs: 14_000, listed: 4 },
  { when: 'its read failed 16 seconds ago', idleMs: 16_000, listed: 0 },
  { when: 'timeoutMs has ended its read', timeoutMs: 1_000, listed: 0 },
  { when: 'the members had not yet sent a heartbeat', joinedMs: 0, listed: 0 },
])('after an outage, a view has $listed of 5 expired members if $when', async (outage) => {
  const { joinedMs = 10_000, idleMs = 0, timeoutMs, listed } = outage;
  captureWarnings();
  const table = new VirtualTable();
  const { clock } = table;
  const servers = [...'abcde'].map((label) => table.process(label));
  for (const { holdfast } of servers) await clock.run(group(holdfast, 'images').join());
  const client = table.process('client');
  const images = group(client.holdfast, 'images');
  const count = async () => (await clock.run(images.view({ timeoutMs }))).members.length;
  await clock.advance(joinedMs);
  expect(await count()).toBe(5);

  for (const { network } of [client, ...servers]) network.isolate();
  await clock.advance(25_000);
  await expect(count()).rejects.toMatchObject({ code: 'store-unavailable' });
  await clock.advance(idleMs);
  client.network.heal();
  await clock.advance(500);
  expect(await count()).toBe(listed);
  await clock.advance(7_000);
  expect(await count(), 'after the second sweep').toBe(0);

  for (const { network } of servers) network.heal();
  await clock.advance(3_000);
  expect(await count()).toBe(5);
});
