import { semaphore } from '../../../lib/api/recipes.ts';
import { procedure } from './procedure.ts';

const PERMITS = 2;
const TIMEOUT_MS = 10_000;

procedure(
  "a move to shards keeps a partner's limit",
  {
    sections: ['docs/reference/holds.md#Change the numbers, or move to shards'],
    faults: {},
    slowMs: 5_000,
    controls: [
      {
        edits: [{ find: 'one function timeout after the deployment', replace: 'the deployment' }],
        violation: 'too many connections',
      },
      {
        edits: [{ find: ', also in a rollback', replace: '' }],
        violation: 'too many connections',
      },
    ],
  },
  async ({ world, text, person, traffic }) => {
    let open = 0;
    const deploy = (name: string, options: { shards?: number }) =>
      world.table.function(
        name,
        ({ holdfast, sleep }) =>
          holdfast.handler(() =>
            semaphore(holdfast, name, { permits: PERMITS, ...options }).using(
              async () => {
                open += 1;
                world.check(open <= PERMITS, 'too many connections');
                await sleep(3_000);
                open -= 1;
              },
              { timeoutMs: TIMEOUT_MS - 4_000 },
            ),
          ),
        { timeoutMs: TIMEOUT_MS },
      );
    const [before, after] = [deploy('partner', {}), deploy('partner-2', { shards: 2 })];
    let current: typeof before | undefined = before;
    // Blocked invocations time out.
    const stop = traffic(2_000, () => current?.invoke({}).catch(() => {}));

    const old = semaphore(world.observer(), 'partner', { permits: PERMITS });
    let block: { release(): Promise<unknown> } | undefined;
    const release = async () => {
      await block?.release();
      block = undefined;
    };
    const rollBack = async () => {
      if (text.says('stop the running version first, also in a rollback')) {
        current = undefined;
        await world.sleep(TIMEOUT_MS);
      }
      current = before;
    };
    await person.follow([
      { run: async () => (block ??= await old.acquire({ permits: PERMITS })), undo: release },
      { run: () => (current = after), undo: rollBack },
      async () => {
        if (text.says('one function timeout after the deployment')) await world.sleep(TIMEOUT_MS);
        await release();
      },
    ]);
    await stop();
  },
);
