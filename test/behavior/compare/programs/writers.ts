/** Programs that change a document, a group, or a generator of ids while the table has faults. */
import { program } from '../program.ts';

export const WRITERS = {
  update: program({
    callsMax: 20,
    draw: (dice) => ({ keys: dice.logInteger(1, 5) }),
    deploy: ({ lib }) => ({
      start:
        ({ holdfast }) =>
        ({ key }, options) =>
          lib.config<number>(holdfast, key).update((count = 0) => count + 1, options),
    }),
  }),
  join: program({
    needsService: true,
    spanMaxMs: 120_000,
    callsMax: 10,
    draw: (dice) => ({ lifeMs: dice.logUniform(100, 90_000) }),
    deploy: (world, { lifeMs }) => ({
      start({ holdfast }) {
        const servers = world.lib.group(holdfast, 'servers');
        return async ({ id }, { signal, timeoutMs = 30_000 }) => {
          const member = await servers.join({ id, signal, timeoutMs });
          await world.sleep(lifeMs);
          const view = await servers.view().finally(() => member.leave());
          return view.members;
        };
      },
    }),
  }),
  /** A server joins twice with one id, and leaves before the first membership's next heartbeat. */
  secondJoin: program({
    needsService: true,
    spanMaxMs: 10_000,
    callsMax: 2,
    draw: (dice) => ({ leaseMs: dice.logInteger(3_000, 15_000) }),
    deploy: (world, { leaseMs }) => ({
      start({ holdfast }) {
        const servers = world.lib.group(holdfast, 'servers');
        return async ({ id }, { signal, timeoutMs = 30_000 }) => {
          const options = { id, leaseMs, signal, timeoutMs };
          await using first = await servers.join(options);
          const second = await servers.join(options);
          world.trace.note(`${id} leaves`, await second.leave());
          await world.sleep(leaseMs);
          return first.state;
        };
      },
    }),
  }),
  /** Servers send work to each other, and lower their own weight after it. */
  balancer: program({
    needsService: true,
    spanMaxMs: 20_000,
    callsMax: 4,
    draw: (dice) => ({
      lifeMs: dice.logUniform(500, 15_000),
      strategy: dice.pick(['round-robin', undefined] as const),
    }),
    deploy: (world, { lifeMs, strategy }) => ({
      start({ holdfast }) {
        const servers = world.lib.group(holdfast, 'servers');
        const balancer = servers.balancer({ strategy });
        return async ({ id }, { signal, timeoutMs = 30_000 }) => {
          await using member = await servers.join({ id, weight: 3, signal, timeoutMs });
          const following = await servers.follow({ signal, timeoutMs });
          try {
            await world.sleep(lifeMs);
            const picked = balancer.pick();
            if (world.count('picks') % 2 === 0) picked.failed();
            else picked.done();
            const used = await balancer.using((target) => target.id);
            await member.update({ weight: 1 }, { signal, timeoutMs });
            return [picked.member.id, used, balancer.owner(id), balancer.owners(id, 2)];
          } finally {
            following.stop();
          }
        };
      },
    }),
  }),
  ids: program({
    spanMaxMs: 120_000,
    draw: () => ({}),
    deploy: ({ lib }) => ({
      start({ holdfast }) {
        const orders = lib.ids(holdfast, 'orders');
        return async (_, { signal, timeoutMs = 30_000 }) => {
          await orders.ready({ signal, timeoutMs });
          return orders.next();
        };
      },
    }),
  }),
};
