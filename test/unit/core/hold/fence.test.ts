import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { fenceInput } from '../../../../lib/core/hold/fence.ts';
import { type Hold, Holdfast, InvalidArgumentError } from '../../../../lib/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { type Library, loadLibrary } from '../../../mutation/load.ts';
import { HoldStage } from '../../../support/features/holds.ts';
import { FenceTable } from './fence-table.ts';

let table: FenceTable;
beforeAll(async () => {
  table = await FenceTable.start();
});
afterAll(() => table[Symbol.asyncDispose]());

/** Two successive holds of a lock. The process of the first one was paused. */
async function successiveHolds(library: Library): Promise<[stale: Hold, current: Hold]> {
  const stage = new HoldStage(library);
  const [a, b] = [stage.process('a'), stage.process('b')];
  const stale = await stage.run(a.queue().acquire());
  a.clock.pause();
  await stage.advance(20_000);
  return [stale, await stage.run(b.queue().acquire())];
}

function setTitle(title: string, more: { ConditionExpression?: string } = {}) {
  return {
    TableName: table.TableName,
    Key: table.nextKey(),
    UpdateExpression: 'SET title = :title',
    ExpressionAttributeValues: { ':title': title },
    ...more,
  };
}

guarantee(
  'an update by a holder that has been replaced is refused',
  { without: 'no-fence-compare' },
  async (library) => {
    const [stale, current] = await successiveHolds(library);
    const input = setTitle('title');
    if (!(await table.update(current.fence(input)))) throw new Error('the owner was refused');
    return !(await table.update(stale.fence(input)));
  },
);

guarantee(
  'a put by a holder that has been replaced is refused',
  { without: 'no-fence-compare' },
  async (library) => {
    const [stale, current] = await successiveHolds(library);
    const Item = { ...table.nextKey(), title: 'title' };
    const input = { TableName: table.TableName, Item };
    if (!(await table.replace(current.fence(input)))) throw new Error('the owner was refused');
    return !(await table.replace(stale.fence(input)));
  },
);

guarantee(
  'a holder can write an item repeatedly',
  { without: { 'fence-compare-strict': 'updatesAgain' } },
  async (library) => {
    const [, current] = await successiveHolds(library);
    const input = setTitle('title');
    const Item = { ...input.Key, title: 'other' };
    return {
      updatesOnce: await table.update(current.fence(input)),
      updatesAgain: await table.update(current.fence(input)),
      replaces: await table.replace(current.fence({ TableName: table.TableName, Item })),
    };
  },
);

guarantee(
  'a fence does not weaken the caller’s own condition',
  { without: 'fence-precedence' },
  async (library) => {
    const [, current] = await successiveHolds(library);
    const ConditionExpression = 'title = :title OR attribute_exists(draft)';
    const input = setTitle('title', { ConditionExpression });
    await table.put({ ...input.Key, title: 'another', fence: 1 });
    return !(await table.update(current.fence(input)));
  },
);

describe('a fenced update, executed by an engine', () => {
  it.each([
    ['SET title = :v', { title: 'v' }],
    ['set title = :v', { title: 'v' }],
    ['SET title=:v, album = :v', { title: 'v', album: 'v' }],
    ['SET\n  title = :v', { title: 'v' }],
    ['SET #set = :v', { set: 'v' }],
    ['REMOVE draft SET title = :v', { title: 'v' }],
    ['SET title = :v REMOVE draft', { title: 'v' }],
    ['ADD tags :tags SET title = :v DELETE gone :tags', { title: 'v', tags: new Set(['a']) }],
  ])('keeps the changes of the caller: %s', async (UpdateExpression, written) => {
    const Key = table.nextKey();
    await table.put({ ...Key, draft: 1 });
    const input = {
      TableName: table.TableName,
      Key,
      UpdateExpression,
      ...(UpdateExpression.includes('#set') && { ExpressionAttributeNames: { '#set': 'set' } }),
      ExpressionAttributeValues: {
        ':v': 'v',
        ...(UpdateExpression.includes(':tags') && { ':tags': new Set(['a']) }),
      },
    };
    expect(await table.update(fenceInput(input, 7, 'fence'))).toBe(true);
    const { draft, ...row } = (await table.get(Key)) ?? {};
    expect(row).toEqual({ ...Key, ...written, fence: 7 });
    expect(draft === undefined).toBe(UpdateExpression.includes('REMOVE'));
  });

  it.each([
    ['REMOVE draft', undefined],
    ['ADD draft :one', { ':one': 1 }],
  ])('gets a SET clause if it has none: %s', async (UpdateExpression, values) => {
    const Key = table.nextKey();
    await table.put({ ...Key, draft: 1 });
    const input = {
      TableName: table.TableName,
      Key,
      UpdateExpression,
      ...(values && { ExpressionAttributeValues: values }),
    };
    expect(await table.update(fenceInput(input, 7, 'fence'))).toBe(true);
    expect(await table.get(Key)).toMatchObject({ fence: 7 });
  });

  it.each([
    ['title = :old', true],
    ['title = :v OR title = :old', true],
    ['title = :v OR attribute_exists(draft)', false],
    ['(title = :v) OR (title = :old)', true],
    ['(title = :v OR title = :old)', true],
    ['title = :old AND (title = :v OR title = :old)', true],
    ['NOT (title = :v OR title = :old)', false],
    ['title BETWEEN :old AND :v', true],
    ['contains(#or, :old) OR attribute_not_exists(draft)', true],
    ['title IN (:v, :old) or title = :v', true],
  ])('is applied only if the caller’s condition is true: %s', async (condition, holds) => {
    const Key = table.nextKey();
    await table.put({ ...Key, title: 'old', or: 'x', fence: 5 });
    const input = {
      TableName: table.TableName,
      Key,
      UpdateExpression: 'SET album = :v',
      ConditionExpression: condition,
      ...(condition.includes('#or') && { ExpressionAttributeNames: { '#or': 'or' } }),
      ExpressionAttributeValues: {
        ':v': 'v',
        ...(condition.includes(':old') && { ':old': 'old' }),
      },
    };
    expect(await table.update(fenceInput(input, 4, 'fence'))).toBe(false);
    expect(await table.update(fenceInput(input, 5, 'fence'))).toBe(holds);
  });

  it('uses the attribute that the caller chooses', async () => {
    const library = await loadLibrary();
    const [stale, current] = await successiveHolds(library);
    const input = setTitle('title');
    const options = { attribute: 'size' };
    expect(await table.update(current.fence(input, options))).toBe(true);
    expect(await table.update(stale.fence(input, options))).toBe(false);
    expect(await table.get(input.Key)).toMatchObject({ size: current.token });
  });
});

describe('a fenced put, executed by an engine', () => {
  it('is applied only if the caller’s condition is true', async () => {
    const Item = { ...table.nextKey(), title: 'title' };
    const create = {
      TableName: table.TableName,
      Item,
      ConditionExpression: 'attribute_not_exists(id)',
    };
    expect(await table.replace(fenceInput(create, 5, 'fence'))).toBe(true);
    expect(await table.get({ id: Item.id })).toEqual({ ...Item, fence: 5 });
    expect(await table.replace(fenceInput(create, 6, 'fence'))).toBe(false);
  });
});

describe('a guard, executed by an engine', () => {
  it('is true until the hold is released', async () => {
    const { clientConfig } = table;
    await using holdfast = new Holdfast({ table: 'coordination', clientConfig });
    await holdfast.createTable();
    const hold = await holdfast.lock('album/7').acquire();
    // The engine has no transactions, so use the guard's condition for an update of the same row.
    const { ConditionCheck } = hold.guard();
    const probe = {
      ...ConditionCheck,
      UpdateExpression: 'SET probe = :probe',
      ExpressionAttributeValues: { ...ConditionCheck.ExpressionAttributeValues, ':probe': 1 },
    };
    expect(await table.update(probe)).toBe(true);
    await hold.release();
    expect(await table.update(probe)).toBe(false);
    const next = await holdfast.lock('album/7').acquire();
    expect(await table.update(probe)).toBe(false);
    expect(next.guard().ConditionCheck.Key).toEqual(ConditionCheck.Key);
    await next.release();
  });
});

describe('a fence', () => {
  it('finds the SET clause without a space after it, as DynamoDB does', () => {
    const input = { Key: { id: 'a' }, UpdateExpression: 'REMOVE #a SET#set = :v' };
    expect(fenceInput(input, 1, 'fence').UpdateExpression).toBe(
      'REMOVE #a SET #holdfastFence = :holdfastToken, #set = :v',
    );
  });

  it('does not change the caller’s input', () => {
    const input = Object.freeze({ Key: { id: 'a' }, UpdateExpression: 'SET a = :a' });
    expect(fenceInput(input, 1, 'fence')).not.toBe(input);
  });

  it.each([{ Key: { id: 'a' } }, {}])(
    'is refused for anything but a put or an update: %o',
    (input) => {
      expect(() => fenceInput(input, 1, 'fence')).toThrow(InvalidArgumentError);
      expect(() => fenceInput(input, 1, 'fence')).toThrow(/UpdateExpression.*got a value of type/);
    },
  );
});

guarantee(
  'a permit and a read lock refuse a fence, and name the guard',
  { without: { 'shared-hold-fences': 'permit' } },
  async (library) => {
    const table = new library.VirtualTable();
    const { holdfast } = table.process('a');
    const isRefused = (hold: unknown) => {
      try {
        (hold as Hold).fence({ TableName: 'albums', Item: { id: '7' } });
        return false;
      } catch (error) {
        expect(error).toMatchObject({
          argument: 'hold',
          message: expect.stringMatching(/guard\(\)/),
        });
        return true;
      }
    };
    const permit = (name: string, options: { permits: number; shards?: number }) =>
      table.clock.run(library.semaphore(holdfast, name, options).acquire());
    const writer = await table.clock.run(library.readWriteLock(holdfast, 'it').write.acquire());
    const reader = await table.clock.run(writer.downgrade());
    return {
      permit: isRefused(await permit('several', { permits: 3 })),
      onlyPermit: isRefused(await permit('one', { permits: 1 })),
      shard: isRefused(await permit('sharded', { permits: 4, shards: 2 })),
      reader: isRefused(reader),
      notWriter: !isRefused(writer),
    };
  },
);
