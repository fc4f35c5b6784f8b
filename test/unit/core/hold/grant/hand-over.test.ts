import { expect, test } from 'vitest';
import { handOver } from '../../../../../lib/core/hold/row/statements.ts';
import { proposeToken } from '../../../../../lib/core/hold/row/tokens.ts';
import { sleep } from '../../../../../lib/core/util/clock.ts';
import { guarantee } from '../../../../mutation/control.ts';
import { type HoldProcess, HoldStage } from '../../../../support/features/holds.ts';

/** Holds the lock for a while, and returns the part of the lease that the hold began with. */
async function use(process: HoldProcess, leaseMs: number, workMs: number): Promise<number> {
  const hold = await process.queue({ leaseMs }).acquire();
  const part = hold.remainingMs() / leaseMs;
  await sleep(process.clock, workMs);
  await hold.release();
  return part;
}

guarantee(
  'a hand-over grants each waiter its own lease, without another write',
  { without: { 'hand-over-with-a-fixed-lease': 'grantsOwnLease' } },
  async (library) => {
    const stage = new HoldStage(library);
    const processes = ['a', 'b', 'c', 'd'].map((label) => stage.process(label));
    const leaseOf = (label: string) => 15_000 * ('abcd'.indexOf(label) + 1);
    const handedOver: number[] = [];
    const takeTurn = async (process: HoldProcess) => {
      const part = await use(process, leaseOf(process.label), 20);
      // Look at the row at once, because a waiter extends a lease that is too short.
      const [[next], [label = '']] = [stage.row().holders, stage.holders()];
      if (next) handedOver.push((next.until - stage.clock.wallMs()) / leaseOf(label));
      return part;
    };
    const parts = await stage.run(Promise.all(processes.map(takeTurn)));
    expect(handedOver.length).toBeGreaterThan(1);
    const isFull = (part: number) => part > 0.9 && part < 1.1;
    return {
      grantsOwnLease: handedOver.every(isFull),
      holdsBeginWithIt: parts.every(isFull),
      // The last waiter has sent only its first take, which was refused.
      needsNoOtherWrite: processes[3]?.count('taken') === 1,
    };
  },
);

guarantee(
  'a short hand-over by the previous release is extended before the caller gets it',
  { without: 'short-grant-accepted' },
  async (library) => {
    const stage = new HoldStage(library);
    const first = await stage.run(stage.process('old').queue().acquire());
    const part = use(stage.process('new'), 5_000, 0);
    await stage.advance(100);
    const [waiter] = stage.row().queue;
    if (waiter === undefined) throw new Error('expected a waiter');
    const now = first.grant.row.client.time.latest();
    const entry = { units: 1, until: now + 3_000, token: proposeToken(now, stage.row()) };
    stage.tables.write(handOver(stage.address, first.grant.id, waiter, entry, now));
    return (await stage.run(part)) > 0.9;
  },
);

for (const renews of [true, false]) {
  guarantee(
    `callers in one process each get a full lease, ${renews ? 'with' : 'without'} renewal`,
    { without: 'used-lease-passed-on' },
    async (library) => {
      const stage = new HoldStage(library);
      const process = stage.process('a', { mode: renews ? 'service' : 'lambda' });
      const parts = await stage.run(
        Promise.all([1, 2, 3, 4].map(() => use(process, 6_000, 1_200))),
      );
      return Math.min(...parts) > 0.85;
    },
  );
}

test('a dead waiter with a very long lease is not handed the lock', async () => {
  const stage = new HoldStage();
  const dead = stage.process('dead');
  for (const label of ['a', 'b']) void use(stage.process(label), 6_000, 100);
  void use(dead, 900_000, 0);
  await stage.advance(40);
  dead.die();
  await stage.run(use(stage.process('last'), 6_000, 0));
  expect(stage.clock.monotonicMs()).toBeLessThan(4_000);
});
