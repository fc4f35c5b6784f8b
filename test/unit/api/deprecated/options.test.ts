import { describe, expect, it } from 'vitest';
import * as functions from '../../../../functions/index.ts';
import { type BalancerOptions, group } from '../../../../lib/group/index.ts';
import { Holdfast } from '../../../../lib/index.ts';
import { MemoryEngine } from '../../../../lib/testing/index.ts';
import { type Transaction, transactions } from '../../../../lib/transaction/index.ts';
import { Stage } from '../../../support/stage/stage.ts';
import { allowWarning } from '../../../support/stage/warnings.ts';

describe('deprecated options and handlers', () => {
  it('make a transaction idempotent and fenced, and report its retries', async () => {
    allowWarning('HOLDFAST_NESTED_TRANSACTION');
    const tables = { items: ['id'] } as const;
    await using holdfast = new Holdfast({
      engine: new MemoryEngine({ tables: { ...tables, memory: ['pk', 'sk'] } }),
    });
    const shop = transactions(holdfast, { tables });
    const put = (tx: Transaction) => tx.put('items', { id: 'a' });
    await shop.transact(put, { idempotencyKey: 'k', prefer: 'cost' });
    expect(await shop.transact(put, { key: 'k' })).toMatchObject({ isReplay: true });
    const retries: unknown[] = [];
    await shop.transact(
      async (tx) => {
        await tx.getAllAtOnce([['items', { id: 'a' }]]);
        if (retries.length === 0) await shop.transact(put);
      },
      { onRetry: (retry) => retries.push(retry) },
    );
    expect(retries).toEqual([{ attempts: 1, item: expect.stringContaining('items') }]);
    await using hold = await holdfast.lock('it').acquire();
    await shop.transact(put, { fence: { hold, strict: true } });
    await holdfast.lock('it').end(hold.grant.id, { immediate: true });
    await expect(shop.transact(put, { fence: hold })).rejects.toMatchObject({ code: 'fence-lost' });
  });

  it('steer a balancer', async () => {
    const stage = new Stage();
    const servers = group(stage.process('a').holdfast, 'it');
    await stage.run(servers.join({ id: 'small', zone: 'near' }));
    await stage.run(servers.join({ id: 'large', weight: 9 }));
    await stage.run(servers.view());
    const shareOfSmall = (options: BalancerOptions) => {
      const balancer = servers.balancer({ ...options, outliers: false });
      for (let count = 0; count < 20; count += 1) balancer.pick().failed();
      return (
        Array.from({ length: 1_000 }, () => balancer.pick().member).filter(
          ({ id }) => id === 'small',
        ).length / 1_000
      );
    };
    expect(shareOfSmall({ strategy: 'random' })).toBeCloseTo(0.5, 1);
    expect(shareOfSmall({ strategy: 'weighted' })).toBeCloseTo(0.1, 1);
    expect(shareOfSmall({ zone: 'near', zoneMin: 1 })).toBe(1);
    expect(servers.balancer().owners('key', { replicas: 2 })).toHaveLength(2);
  });

  it.each([
    ['end', 'ended'],
    ['rejoin', 'rejoining'],
  ] as const)('let a lost member %s', async (onLost, state) => {
    const stage = new Stage();
    const { holdfast, network } = stage.process('a');
    const member = await stage.run(group(holdfast, 'it').join({ onLost }));
    network.isolate();
    await stage.advance(30_000);
    expect(member.state).toBe(state);
  });

  it.each([
    ['config.changed', functions.onConfigChanged, { v: 1 }],
    ['leader.changed', functions.onLeaderChanged, { v: 1 }],
    ['lock.released', functions.onLockReleased, { v: 1 }],
    ['group.member-left', functions.onMembersChanged, 'left'],
  ] as const)('handle only %s', async (type, on, expected) => {
    const seen: unknown[] = [];
    const handler = on(async (first: unknown) => void seen.push(first));
    for (const each of [type, 'other'])
      await handler({ source: 'holdfast', 'detail-type': each, detail: { v: 1 } });
    expect(seen).toEqual([expected]);
  });
});
