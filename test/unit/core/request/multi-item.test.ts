import { vi } from 'vitest';
import type { Holdfast } from '../../../../lib/api/holdfast.ts';
import type { Attributes } from '../../../../lib/core/table/attribute.ts';
import type { Failure, QueryResult } from '../../../../lib/core/table/engine.ts';
import type { Interceptor } from '../../../../lib/testing/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import type { Library } from '../../../mutation/load.ts';
import { Stage } from '../../../support/stage/stage.ts';

vi.setConfig({ testTimeout: 60_000 });

const THROTTLED: Failure = { reason: 'throttled', retryable: true, message: 'slow down' };

/** Ends each page after one item, and throttles every second query. */
function throttlePages(): Interceptor {
  let queries = 0;
  return async (call, next) => {
    if (call.operation !== 'query') return next();
    queries += 1;
    if (queries % 2 === 0) return { kind: 'failed', failure: THROTTLED };
    const page = (await next()) as QueryResult;
    if (page.kind === 'failed' || page.items.length < 2) return page;
    const items = page.items.slice(0, 1);
    return { ...page, items, next: { pk: items[0]?.pk, sk: items[0]?.sk } as Attributes };
  };
}

/** A call that lists a partition. `fill` leaves three rows in it, and `count` resolves to 3. */
interface Lister {
  fill(library: Library, holdfast: Holdfast): Promise<unknown>;
  count(library: Library, holdfast: Holdfast): Promise<number>;
}

function startPartitions(library: Library, holdfast: Holdfast): Promise<number> {
  const { promise, resolve, reject } = Promise.withResolvers<number>();
  const started = new Set<number>();
  const work = (_: unknown, number: number) => started.add(number).size === 3 && resolve(3);
  library.partitions(holdfast, 'it', work, { count: 3 }).catch(reject);
  return promise;
}

const LISTERS: Readonly<Record<string, Lister>> = {
  partitions: {
    fill: (library, holdfast) => startPartitions(library, holdfast).then(() => holdfast.close()),
    count: startPartitions,
  },
  'a group': {
    fill: (library, holdfast) =>
      Promise.all([...'abc'].map((id) => library.group(holdfast, 'it').join({ id }))),
    count: async (library, holdfast) => (await library.group(holdfast, 'it').view()).members.length,
  },
};

for (const [name, { fill, count }] of Object.entries(LISTERS)) {
  guarantee(
    `${name}: each page is retried by itself`,
    { without: 'list-starts-over' },
    async (library) => {
      const stage = new Stage(library);
      await stage.run(fill(library, stage.process('a').holdfast));
      const { holdfast } = stage.process('b', { atTable: throttlePages() });
      let counted = 0;
      count(library, holdfast).then(
        (rows) => (counted = rows),
        () => {},
      );
      await stage.advance(25_000);
      return counted === 3;
    },
  );
}

guarantee(
  'a list of two pages ends on a table with little read capacity',
  { without: 'list-starts-over' },
  async (library) => {
    const table = new library.VirtualTable({ latency: 'none' });
    const users = library.names(table.process('a').holdfast, 'users');
    for (let index = 0; index < 1_400; index += 1) {
      await users.claim(`user-${index}`, { owner: 'o'.repeat(200), meta: 'x'.repeat(500) });
    }
    table.capacity.capTable({ readUnitsPerSecond: 200 });
    const listed = await table.clock.run(users.list().catch(() => []));
    return listed.length === 1_400;
  },
);

guarantee(
  'a list is judged by the time of the attempt that got its first page',
  { without: 'list-dated-by-a-failed-attempt' },
  async (library) => {
    const stage = new Stage(library);
    const a = stage.process('a');
    const users = library.names(a.holdfast, 'users');
    await stage.run(users.claim('ada', { owner: 'a', leaseMs: 5_000 }));
    a.failing = THROTTLED;
    const listing = users.list();
    await stage.advance(15_000);
    a.failing = undefined;
    return (await stage.run(listing)).length === 0;
  },
);
