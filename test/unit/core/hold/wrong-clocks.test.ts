import { expect } from 'vitest';
import { guarantee } from '../../../mutation/control.ts';
import { HoldStage, LEASE_MS } from '../../../support/features/holds.ts';

const WRONG_MS = 14 * 60_000;
const DAY_MS = 24 * 60 * 60_000;

guarantee(
  'a take with a wrong clock blocks even short-lived callers for one lease only',
  { without: 'guess-believed' },
  async (library) => {
    const stage = new HoldStage(library);
    const a = stage.process('a', { wallOffsetMs: WRONG_MS });
    void a.queue().acquire();
    await stage.clock.advance(6);
    a.die();
    const first = await stage.run(stage.process('b').queue().tryAcquire());
    await stage.clock.advance(LEASE_MS + 3_000);
    expect(first.acquired).toBe(false);
    return (await stage.run(stage.process('c').queue().tryAcquire())).acquired;
  },
);

guarantee(
  'a free lock takes two requests after an idle hour with a wrong clock',
  { without: 'offset-forgotten' },
  async (library) => {
    const stage = new HoldStage(library);
    const a = stage.process('a', { wallOffsetMs: -WRONG_MS });
    await stage.run(a.holdfast.lock('other').explain());
    await stage.clock.advance(3_600_000);
    await stage.run(a.holdfast.lock('it').using(() => undefined));
    return a.sent.join() === 'read,taken,released';
  },
);

guarantee(
  'a row outlives the time of a token from a wrong clock',
  { without: 'row-deleted-before-its-token' },
  async (library) => {
    const stage = new HoldStage(library);
    const a = stage.process('a', { wallOffsetMs: 30 * DAY_MS });
    await stage.run(a.holdfast.lock('it').using(() => undefined));
    const { token } = await stage.run(stage.process('b').queue().acquire());
    return Number((stage.row().item.ttl as { N: string }).N) * 1_000_000 > token;
  },
);

guarantee(
  'a step of the wall clock does not free a lock before the promised time',
  { without: 'lost-hold-removed-early' },
  async (library) => {
    const stage = new HoldStage(library);
    const a = stage.process('a');
    const hold = await stage.run(a.queue().acquire());
    const promisedMs = hold.remainingMs();
    a.clock.stepWall(WRONG_MS);
    await stage.clock.advance(promisedMs);
    expect(hold.signal.aborted).toBe(true);
    return stage.holders().length === 1;
  },
);

guarantee(
  'a step of the wall clock during an export does not change when it expires',
  { without: 'export-from-stepped-clock' },
  async (library) => {
    for (const stepMs of [WRONG_MS, -WRONG_MS]) {
      const stage = new HoldStage(library);
      const a = stage.process('a');
      const hold = await stage.run(a.holdfast.lock('it').acquire({ leaseMs: 3_600_000 }));
      const exporting = library.exportHold(hold, { leaseMs: 60_000 });
      await stage.clock.advance(1);
      a.clock.stepWall(stepMs);
      await stage.run(exporting);
      const leftMs = (stage.row().holders[0]?.until ?? 0) - stage.clock.wallMs();
      if (Math.abs(leftMs - 60_000) > 5_000) return false;
    }
    return true;
  },
);
