import { expect } from 'vitest';
import { guarantee } from '../../mutation/control.ts';
import { GroupStage } from '../../support/features/groups.ts';
import { Call } from '../../support/stage/call.ts';

for (const [mode, outageMs] of [
  ['service', 4_000],
  ['service', 12_000],
  ['lambda', 4_000],
] as const) {
  guarantee(
    `updates that time out behind another one share a later write: ${mode}, ${outageMs} ms`,
    { without: 'queued-update-is-lost' },
    async (library) => {
      const stage = new GroupStage(library);
      const a = stage.process('a', { mode });
      const membership = await stage.enters(a, { leaseMs: 60_000 });
      a.network.isolate();
      const calls = [{ zone: 'z' }, { weight: 5 }, { address: 'a:80' }, { weight: 0 }].map(
        (details) => new Call(membership.update(details, { timeoutMs: 2_000 })),
      );
      await stage.advance(outageMs);
      for (const { error } of calls) expect(error).toMatchObject({ code: 'store-unavailable' });
      a.network.heal();
      await stage.advance(30_000);
      const { zone, weight, address, version } = stage.memberRows()[0]?.member ?? {};
      return `${[zone, weight, address, version]}` === 'z,0,a:80,3';
    },
  );
}

guarantee(
  'an update that is canceled in the queue stays out, even if the reason is a timeout',
  { without: 'canceled-update-is-written' },
  async (library) => {
    const stage = new GroupStage(library);
    const a = stage.process('a');
    const membership = await stage.enters(a, { leaseMs: 60_000 });
    const stop = new AbortController();
    a.network.isolate();
    membership.update({ zone: 'z' }, { timeoutMs: 2_000 }).catch((error) => stop.abort(error));
    const canceled = new Call(membership.update({ weight: 0 }, { signal: stop.signal }));
    await stage.advance(4_000);
    expect(canceled.error).toMatchObject({ code: 'store-unavailable' });
    a.network.heal();
    await stage.advance(30_000);
    return stage.memberRows()[0]?.member?.weight === 1;
  },
);
