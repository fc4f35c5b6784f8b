import type { Holdfast } from '../../../../lib/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import type { Library } from '../../../mutation/load.ts';
import { collectNow } from '../../../support/garbage.ts';

type Round = (library: Library, holdfast: Holdfast, work: (hold: object) => void) => unknown;

const ROUNDS = {
  'a lock': (_, holdfast, work) => holdfast.lock('outbox').using(work),
  'several locks': (library, holdfast, work) =>
    library.locks(holdfast, ['x', 'y']).using((both) => work(both.hold('x'))),
  'lead()': (_, holdfast, work) => holdfast.election('chief').lead('me', work),
  'once()': (library, holdfast, work) => library.once(holdfast, 'sync', work, { keepMs: 0 }),
  'a transaction under a lock': (library, holdfast, work) =>
    holdfast
      .lock('outbox')
      .using((hold) =>
        library.transactions(holdfast, { tables: { items: ['id'] } }).transact(() => work(hold)),
      ),
} satisfies Record<string, Round>;

for (const [name, round] of Object.entries(ROUNDS)) {
  guarantee(
    `a poller that sets its next timer inside ${name} forgets its earlier rounds`,
    { without: 'round-keeps-the-round-before' },
    async (library) => {
      // Real timers, because those in virtual time carry no asynchronous context.
      const holdfast = new library.Holdfast({ engine: new library.MemoryEngine() });
      const holds: WeakRef<object>[] = [];
      const kept = Promise.withResolvers<number>();
      const count = () => {
        collectNow();
        kept.resolve(holds.filter((hold) => hold.deref() !== undefined).length);
      };
      let last: unknown;
      // While the function still runs, the next round would ask for its own lock.
      const next = () => Promise.resolve(last).then(holds.length < 30 ? poll : count);
      const poll = () => {
        last = round(library, holdfast, (hold) => {
          holds.push(new WeakRef(hold));
          setTimeout(next, 1);
        });
      };
      poll();
      const isFlat = (await kept.promise) < 10;
      await holdfast.close();
      return isFlat;
    },
  );
}
