/** A request times out, its retry is served and released, and then the first copy arrives. */
import { expect } from 'vitest';
import { guarantee } from '../../../mutation/control.ts';
import { Stage } from '../../../support/stage/stage.ts';

const LATE = { kind: 'delay', byMs: 2_500 } as const;

for (const kind of ['lock', 'semaphore'] as const) {
  guarantee(
    `a late join leaves no waiter at a ${kind}`,
    { without: 'late-join-accepted' },
    async (lib) => {
      const stage = new Stage(lib);
      const [first, second] = await stage.processes('first', 'second');
      const of = ({ holdfast }: typeof first) =>
        kind === 'lock' ? holdfast.lock('stock') : lib.semaphore(holdfast, 'stock', { permits: 2 });
      if (kind === 'semaphore') await stage.run(of(first).acquire());
      const hold = await stage.run(of(first).acquire());
      second.next('joined', LATE);
      const served = of(second).using(() => {});
      await stage.advance(1_200);
      await stage.run(Promise.all([hold.release(), served]), 1_000);
      expect(second.count('joined')).toBe(2);
      await stage.advance(1_500);
      return (await stage.run(of(first).tryAcquire())).acquired;
    },
  );
}

guarantee(
  "a reader's late take doesn't block writers, and costs no third write",
  { without: { 'late-take-follows-a-share': 'costsNoThirdWrite' } },
  async (lib) => {
    const stage = new Stage(lib);
    const [writer, reader] = await stage.processes('writer', 'reader');
    const { write } = lib.readWriteLock(writer.holdfast, 'stock');
    const hold = await stage.run(write.acquire());
    reader.next('taken', LATE);
    const served = lib.readWriteLock(reader.holdfast, 'stock').read.using(() => {});
    await stage.advance(1_200);
    await stage.run(Promise.all([hold.release(), served]), 1_000);
    await stage.advance(1_500);
    return {
      admitsWriter: (await stage.run(write.tryAcquire())).acquired,
      costsNoThirdWrite: reader.count('taken') === 2,
    };
  },
);
