import { type Group, type GroupView, group, type Membership } from '../../../lib/group/index.ts';
import type { Holdfast } from '../../../lib/index.ts';
import type { VirtualProcess } from '../../../lib/testing/index.ts';
import { section } from '../passage.ts';
import { QUIET } from '../promise.ts';
import { procedure } from './procedure.ts';

const STEPS = section(
  'docs/reference/groups.md#Take a server out of rotation',
  `
To take servers out for maintenance, keep a list of their addresses in a [configuration document](../configuration.md). Each
server must join with the following function. It sets the server's weight to 0 while the server is on the list, also after a
restart:

[program 64ee7957]

1. Run \`npx holdfast group image-servers\`. Go on only if another server is \`active\` and has a weight above 0. If every server
   has the weight 0, the balancer throws \`no-member\`.
2. Run \`npx holdfast config edit out-of-rotation\`, and add the server's address with a reason, such as
   \`"10.0.0.7:8080": "new disk"\`. Keep the other entries.
3. Repeat \`npx holdfast group image-servers\` until it shows the weight 0 for that server.
4. Wait until clients have seen the change, and their requests have ended. That takes 8 seconds [with the defaults](#draining),
   plus the duration of your longest request.
5. Do the maintenance.
6. Run \`npx holdfast config edit out-of-rotation\` again, and remove the address.

A server that starts during an outage of the table uses the fallback, which is an empty list. It can then get requests until it
has read the document.
`,
);

const REQUEST_MS = 2_000;

interface Program {
  joinUnlessListed(holdfast: Holdfast, servers: Group, address: string): Promise<Membership>;
}

procedure(
  'a server gets no request during its maintenance, also after a restart',
  {
    passages: [STEPS],
    faults: { duplicated: 0.3 },
    slowMs: 10_000,
    controls: [
      { variation: 'ignores the other servers', violation: 'no server left' },
      { variation: 'does not wait for the weight', violation: 'request during maintenance' },
      { variation: 'does not wait for clients', violation: 'request during maintenance' },
      { variation: 'leaves the address listed', violation: 'stays out' },
      {
        edits: [{ find: 'address, weight: weight()', replace: 'address' }],
        violation: 'restarts with a weight',
      },
    ],
  },
  async ({ world, text, person, varies, traffic }) => {
    const { joinUnlessListed } = await text.block<Program>('joinUnlessListed')({ console: QUIET });
    const start = async (address: string): Promise<VirtualProcess> => {
      const started = world.table.process(address);
      const { holdfast } = started;
      const images = group(holdfast, 'image-servers');
      const join = images.join.bind(images);
      images.join = (options) => {
        world.check(!isInMaintenance || options?.weight === 0, 'restarts with a weight');
        return join(options);
      };
      await joinUnlessListed(holdfast, images, address);
      return started;
    };
    let isInMaintenance = false;
    let server = await start('a');
    if (world.random.chance(0.8)) await start('b');
    await world.sleep(world.random.between(0, 5_000));
    const images = group(world.process('client').holdfast, 'image-servers');
    await images.follow();
    const balancer = images.balancer();
    const stopTraffic = traffic(300, () =>
      balancer
        .using(async ({ address }) => {
          await world.sleep(REQUEST_MS);
          world.check(address !== 'a' || !isInMaintenance, 'request during maintenance');
        })
        .catch(() => world.check(false, 'no server left')),
    );

    const isInRotation = async (address: string): Promise<boolean> => {
      const { members } = (await person.type(text.command('holdfast group'))).data as GroupView;
      return members.some((it) => it.address === address && it.state === 'active' && it.weight > 0);
    };
    const setReason = (reason: string | undefined) =>
      person.type(text.command('config edit'), {
        edit: (content) => JSON.stringify({ ...JSON.parse(content), a: reason }),
      });
    if (!varies('ignores the other servers') && !(await isInRotation('b'))) return stopTraffic();
    // The server learns of the list late, though it keeps its membership.
    const { network } = server;
    network.isolate();
    void world.sleep(7_000).then(() => network.heal());
    const isDone = await person.follow([
      { run: () => setReason('new disk'), undo: () => setReason(undefined) },
      async () => {
        if (varies('does not wait for the weight')) return;
        while (await isInRotation('a')) await world.sleep(1_000);
      },
      () => varies('does not wait for clients') || world.sleep(8_000 + REQUEST_MS),
      async () => {
        isInMaintenance = true;
        await server.holdfast.close();
        server = await start('a');
        await world.sleep(10_000);
        isInMaintenance = false;
      },
      () => varies('leaves the address listed') || setReason(undefined),
    ]);
    await world.sleep(10_000);
    if (isDone) world.check(await isInRotation('a'), 'stays out');
    await stopTraffic();
  },
);
