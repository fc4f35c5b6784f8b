/** A balancer whose members nothing refreshes. */
import { expect, test } from 'vitest';
import { guarantee } from '../../../mutation/control.ts';
import { type Library, loadLibrary } from '../../../mutation/load.ts';
import { GroupStage } from '../../../support/features/groups.ts';
import { allowWarning } from '../../../support/stage/warnings.ts';

async function openService(library?: Library) {
  const stage = new GroupStage(library);
  const old = await stage.enters(stage.process('old'));
  const client = stage.process('client');
  const images = stage.group(client, { pollMs: 5_000 });
  return { stage, old, client, images, servers: images.balancer() };
}

test('a service that has never read the group gets no answer', async () => {
  const { servers } = await openService();
  for (const pick of [() => servers.pick(), () => servers.owner(1), () => servers.owners(1, 2)]) {
    expect(pick).toThrow(/call follow\(\) or view\(\) first/);
  }
});

guarantee(
  'the first pick starts to follow the group',
  { without: { 'balancer-keeps-old-members': 'findsNewMember' } },
  async (library) => {
    const { stage, old, client, images, servers } = await openService(library);
    await stage.run(images.view());
    client.sent.length = 0;
    await stage.advance(30_000);
    const sendsNothingEarly = client.sent.length === 0;
    for (let key = 0; key < 50; key += 1) servers.owner(key);
    await stage.run(old.leave());
    await stage.enters(stage.process('new'));
    await stage.advance(60_000);
    const pollsOnce = client.sent.filter((request) => request === 'read').length < 20;
    return { sendsNothingEarly, pollsOnce, findsNewMember: servers.owner(1).id === 'new' };
  },
);

guarantee(
  'picks throw until the first poll if nothing has refreshed the members for a minute',
  { without: { 'first-pick-gets-old-members': 'namesFollow' } },
  async (library) => {
    const { stage, old, images, servers } = await openService(library);
    await stage.run(images.view());
    await stage.run(old.leave());
    await stage.enters(stage.process('new'));
    await stage.advance(61_000);
    const pick = () => servers.using(({ id }) => id).catch(String);
    const namesFollow = (await stage.run(pick())).includes('await follow()');
    await stage.advance(1_000);
    return { namesFollow, recovers: (await stage.run(pick())) === 'new' };
  },
);

test('picks go on through a denial, with one read for each pollMs', async () => {
  allowWarning('HOLDFAST_KEEPS_FAILING');
  const { stage, client, images, servers } = await openService();
  await stage.run(images.view());
  client.failing = { reason: 'access-denied', retryable: false, message: 'denied' };
  client.sent.length = 0;
  for (let pick = 0; pick < 300; pick += 1) {
    expect(servers.owner(1).id).toBe('old');
    await stage.advance(100);
  }
  expect(client.sent.length).toBeLessThanOrEqual(6);
});

/** Deploys a function that reads the group at its start, and in the invocations that say so. */
async function deploy({ VirtualTable, group }: Library, { isWrapped }: { isWrapped: boolean }) {
  const table = new VirtualTable();
  await table.clock.run(
    group(table.process('a').holdfast, 'it').join({ id: 'a', leaseMs: 600_000 }),
  );
  const upload = table.function('upload', async ({ holdfast }) => {
    const images = group(holdfast, 'it');
    const servers = images.balancer();
    await images.view();
    servers.pick().done();
    const handler = async ({ reads }: { reads: boolean }) => {
      if (reads) await images.view({ timeoutMs: 500 }).catch(() => undefined);
      return servers.using(({ id }) => id).catch(({ code }) => code);
    };
    return isWrapped ? holdfast.handler(handler) : handler;
  });
  const invoke = async (event: { reads: boolean }, afterMs = 1_000) => {
    await table.clock.advance(afterMs);
    return table.clock.run(upload.invoke(event));
  };
  return { upload, invoke };
}

guarantee(
  'in Lambda, a pick needs a read of its own invocation, even one that has failed',
  { without: { 'balancer-trusts-an-earlier-invocation': 'refusesUnread' } },
  async (library) => {
    const { upload, invoke } = await deploy(library, { isWrapped: true });
    const [first, second] = [await invoke({ reads: true }), await invoke({ reads: false })];
    upload.network.isolate();
    return {
      servesRead: first === 'a',
      refusesUnread: second === 'no-member',
      servesInOutage: (await invoke({ reads: true })) === 'a',
    };
  },
);

test('without the wrapper, a pick throws after more time than an invocation can last', async () => {
  const { invoke } = await deploy(await loadLibrary(), { isWrapped: false });
  expect([await invoke({ reads: false }), await invoke({ reads: false }, 60_000)]).toEqual([
    'a',
    'a',
  ]);
  expect(await invoke({ reads: false }, 3_600_000)).toBe('no-member');
});

test("one view() serves the picks for all records of an invocation's batch", async () => {
  const { VirtualTable, group } = await loadLibrary();
  const table = new VirtualTable();
  await table.clock.run(group(table.process('a').holdfast, 'it').join({ id: 'a' }));
  const upload = table.function('upload', ({ holdfast }) => {
    const images = group(holdfast, 'it');
    const forRecord = holdfast.handler(async () => images.balancer().owner(1).id);
    return async (event, context) => {
      await images.view();
      return [await forRecord(event, context), await forRecord(event, context)];
    };
  });
  expect(await table.clock.run(upload.invoke({}))).toEqual(['a', 'a']);
});
