import { decodeItem, encodeItem } from '../../../lib/core/table/codec.ts';
import type { Statement } from '../../../lib/core/table/engine.ts';
import { transactions } from '../../../lib/transaction/index.ts';
import { procedure } from './procedure.ts';

const tables = { accounts: ['id'], requests: ['id'] } as const;
const RETRY_MS = 20_000;

/** Rejects if the sender must try again. */
type Version = (id: string) => Promise<unknown>;

procedure(
  'a move from `ClientRequestToken` to `key` applies each request once',
  {
    // Plays docs/extras/migrate.md, "Keep the requests that your code has handled".
    tables,
    faults: {},
    slowMs: 10_000,
    controls: [
      { variation: 'releases only the last version', violation: 'applied twice' },
      { variation: "doesn't wait for retries", violation: 'applied twice' },
    ],
  },
  async ({ world, person, traffic, varies }) => {
    const { engine } = world.table;
    const byHand =
      ({ hasItem }: { hasItem: boolean }): Version =>
      async (id) => {
        const [key, values] = [encodeItem({ id }), encodeItem({ ':one': 1 })];
        const statements: Statement[] = [
          { kind: 'update', table: 'accounts', key, update: 'ADD withdrawals :one', values },
        ];
        const condition = 'attribute_not_exists(id)';
        if (hasItem) statements.push({ kind: 'put', table: 'requests', item: key, condition });
        const result = engine.tables.transactWrite(statements, id);
        if (result.kind !== 'failed') return;
        const { message } = result.failure;
        if (!hasItem || !message.includes('IdempotentParameterMismatch')) throw new Error(message);
      };
    const bank = transactions(world.process('bank').holdfast, { tables });
    const converted =
      ({ hasItem }: { hasItem: boolean }): Version =>
      (id) =>
        bank.transact(
          async (tx) => {
            if (hasItem && (await tx.get('requests', { id }))) return;
            if (hasItem) tx.put('requests', { id });
            tx.update('accounts', { id }, { add: { withdrawals: 1 }, mustExist: false });
          },
          { key: id },
        );
    const [first, last] = [byHand({ hasItem: false }), converted({ hasItem: false })];
    const between = [byHand({ hasItem: true }), converted({ hasItem: true })];
    const versions = [first, ...(varies('releases only the last version') ? [] : between), last];

    let fleet = [first];
    let sent = 0;
    const stop = traffic(4_000, async (index) => {
      sent += 1;
      await world.random.pick(fleet)(`${index}`);
      await world.sleep(world.random.between(0, RETRY_MS));
      // The first version refuses a token that the second has used.
      await world.random
        .pick(fleet)(`${index}`)
        .catch(() => {});
    });
    const deploy = (version: Version) => async () => {
      fleet = [...fleet, version];
      await person.hesitate();
      fleet = [version];
      if (!varies("doesn't wait for retries")) await world.sleep(RETRY_MS + 1_000);
    };
    await person.follow(
      versions.slice(1).map((version, index) => ({
        run: deploy(version),
        undo: deploy(versions[index] ?? first),
      })),
    );
    await stop();
    const counts = engine.tables.itemsOf('accounts').map((item) => decodeItem(item).withdrawals);
    world.check(counts.length === sent, 'never applied');
    world.check(
      counts.every((count) => count === 1),
      'applied twice',
    );
  },
);
