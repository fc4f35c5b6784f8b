import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { barrier, latch, semaphore } from '../../../lib/api/recipes.ts';
import { config } from '../../../lib/config/index.ts';
import { group } from '../../../lib/group/index.ts';
import { Holdfast } from '../../../lib/index.ts';
import { startLocalTable } from '../../../lib/local/index.ts';
import { ids, names, sequence, slots } from '../../../lib/naming/index.ts';
import { transactions } from '../../../lib/transaction/index.ts';
import { migrate } from '../../../tools/admin/migrate/migrate.ts';
import { buildRelease, LATEST_RELEASE } from '../../support/git/releases.ts';
import { command, load, TODAY } from './releases.ts';

const old = load(
  buildRelease('0.1.0'),
  '',
  '/config',
  '/group',
  '/naming',
  '/recipes',
  '/transaction',
);
const local = await startLocalTable();
const { clientConfig } = local;
const dynamo = new DynamoDB(clientConfig);
afterAll(() => local.stop());

const HOUR_MS = 3_600_000;
const UNITS = Array.from({ length: 40 }, (_, index) => `user-${index}`);
const TABLES = { items: ['pk', 'sk'] } as const;
const ITEM = { pk: 'a', sk: 'a' };
/** Ends with a variation selector, which only format 0 keeps in the key. */
const HEART = 'I \u2764\ufe0f';

const rowsOf = async (TableName: string) => (await dynamo.scan({ TableName })).Items ?? [];
const run = (table: string, line: string) =>
  command(TODAY, local, ['-t', table, ...line.split(' ')]);

/** Fills a table with version 0.1.0, and returns what that version saw. */
async function fill() {
  await new old.Holdfast({ table: 'items', clientConfig }).createTable();
  await using holdfast = new old.Holdfast({ table: 'original', clientConfig });
  await using other = new old.Holdfast({ table: 'original', clientConfig, namespace: 'other' });
  await holdfast.createTable();
  await old.names(other, 'a#b').claim('elsewhere', { owner: 'e' });
  const users = old.names(holdfast, 'users');
  await users.claim('Zoë', { owner: 'z', meta: { plan: [1.5, null] } });
  await users.claim(HEART, { owner: 'h' });
  await users.claim('leased', { owner: 'l', leaseMs: HOUR_MS });
  for (const name of ['kept', 'free']) await users.claim(name, { owner: 'k' });
  await users.release('kept', { owner: 'k', holdMs: HOUR_MS });
  await users.release('free', { owner: 'k' });
  const [limits, staged, aborted] = ['limits', 'staged', 'aborted'].map((name) =>
    old.config(holdfast, name),
  );
  await limits.publish({ n: 1 }, { note: 'first' });
  await limits.delete();
  await limits.publish({ n: 3 });
  for (const document of [staged, aborted]) {
    await document.publish({ n: 1 });
    const schedule = { kind: 'linear', percent: 50, everyMs: HOUR_MS };
    await document.publish({ n: 2 }, { rollout: { schedule, bakeMs: 1_000 } });
  }
  await aborted.rollout.abort();
  await old.latch(holdfast, 'parts', { count: 3 }).countDown('one');
  await meet(old.barrier(holdfast, 'round', { parties: 2 }));
  await old.semaphore(holdfast, 'pool', { permits: 5 }).resize(1);
  await (await old.slots(holdfast, 'workers', { size: 2 }).acquire()).release();
  await (await old.group(holdfast, 'servers').join({ id: 'a' })).leave();
  await holdfast.election('boss').lead('here', () => undefined);
  const order = (tx: typeof old) => {
    tx.put('items', { ...ITEM, n: 1 });
    return { order: 7 };
  };
  await old.transactions(holdfast, { tables: TABLES }).transact(order, { idempotencyKey: 'k' });
  const issuer = old.ids(holdfast, 'photos');
  await issuer.ready();
  return {
    id: issuer.next(),
    number: await old.sequence(holdfast, 'tickets').next(),
    token: await holdfast.lock('a').using((hold: typeof old) => hold.token),
    sides: await sidesOf(staged),
    expiresAt: (await users.resolve('leased')).expiresAt,
  };
}

const meet = (round: typeof old) => Promise.all(['a', 'b'].map((id) => round.arrive({ id })));
async function sidesOf(document: typeof old) {
  await document.get();
  return Promise.all(UNITS.map(async (unit) => (await document.valueFor(unit)).version));
}

/** Copies the filled table, and opens the copy with today's code. */
async function copy(table: string): Promise<Holdfast> {
  const holdfast = new Holdfast({ table, clientConfig, closeTimeoutMs: 1 });
  onTestFinished(async () => void (await holdfast.close()));
  await holdfast.createTable();
  for (const Item of await rowsOf('original')) await dynamo.putItem({ TableName: table, Item });
  return holdfast;
}

describe('a table of version 0.1.0', { timeout: 120_000 }, () => {
  let seen: Awaited<ReturnType<typeof fill>>;

  beforeAll(async () => {
    seen = await fill();
  });

  it('names the command wherever it is met, and stays unchanged', async () => {
    const holdfast = await copy('met');
    const calls = [
      () => names(holdfast, 'users').claim('zoë', { owner: 'thief' }),
      () => names(holdfast, 'users').claim('kept', { owner: 'thief' }),
      () => names(holdfast, 'users').list(),
      () => config(holdfast, 'limits', { fallback: {} }).get(),
      () => config(holdfast, 'limits').history(),
      () => config(holdfast, 'limits').publish({}),
      () => ids(holdfast, 'photos').ready(),
      () => slots(holdfast, 'workers', { size: 2 }).acquire(),
      () => latch(holdfast, 'parts', { count: 3 }).countDown('one'),
    ];
    for (const call of calls) await expect(call(), `${call}`).rejects.toThrow('table migrate');
    expect(await run('met', 'table migrate --dry-run')).toMatchObject({ code: 0 });
    expect(await rowsOf('met')).toEqual(await rowsOf('original'));
    const stdout = expect.stringContaining('table migrate');
    expect(await run('met', 'doctor')).toMatchObject({ code: 1, stdout });
  });

  it('keeps its names and documents', async () => {
    const holdfast = await copy('names');
    const stderr = expect.stringContaining('So far');
    expect(await run('names', 'table migrate')).toMatchObject({ code: 0, stderr });
    expect(await run('names', 'doctor')).toMatchObject({ code: 0 });
    const users = names(holdfast, 'users');
    expect(await users.list()).toMatchObject([
      { name: HEART, owner: 'h' },
      { name: 'leased', expiresAt: seen.expiresAt },
      { name: 'Zoë', owner: 'z', meta: { plan: [1.5, null] } },
    ]);
    for (const name of ['ZOË', HEART, 'kept']) {
      await expect(users.claim(name, { owner: 'x' })).rejects.toMatchObject({ code: 'name-taken' });
    }
    await users.claim('free', { owner: 'x' });
    await using other = new Holdfast({ table: 'names', clientConfig, namespace: 'other' });
    expect(await names(other, 'a#b').resolve('elsewhere')).toMatchObject({ owner: 'e' });
    const limits = config(holdfast, 'limits');
    expect(await limits.get()).toMatchObject({ version: 3, value: { n: 3 } });
    await limits.publish({ n: 4 }, { expectedVersion: 3 });
    expect(await limits.history()).toMatchObject([
      { version: 4 },
      { version: 3 },
      { version: 2 },
      { note: 'first', value: { n: 1 } },
    ]);
    expect((await config(holdfast, 'aborted').get()).value).toEqual({ n: 1 });
    expect(new Set(seen.sides).size).toBe(2);
    expect(await sidesOf(config(holdfast, 'staged'))).toEqual(seen.sides);
  });

  it('keeps its numbers, counts and idempotency keys', async () => {
    const holdfast = await copy('numbers');
    await migrate(holdfast);
    await ids(holdfast, 'photos').ready();
    const reserved = (await rowsOf('numbers')).find(({ sk }) => sk?.S === 'slot#0')?.until?.N;
    expect(Number(reserved)).toBeGreaterThan(ids(holdfast, 'photos').decode(seen.id).timeMs);
    expect(await sequence(holdfast, 'tickets').next()).toBeGreaterThan(seen.number);
    expect((await holdfast.lock('a').acquire()).token).toBeGreaterThan(seen.token);
    const parts = latch(holdfast, 'parts', { count: 3 });
    for (const id of ['one', 'two']) await parts.countDown(id);
    expect(await parts.remaining()).toBe(1);
    expect(await meet(barrier(holdfast, 'round', { parties: 2 }))).toEqual([1, 1]);
    const pool = semaphore(holdfast, 'pool', { permits: 5 });
    await pool.acquire();
    expect((await pool.tryAcquire()).acquired).toBe(false);
    expect((await slots(holdfast, 'workers', { size: 2 }).acquire()).number).toBe(0);
    await group(holdfast, 'servers').join({ id: 'a' });
    expect((await group(holdfast, 'servers').view()).members).toHaveLength(1);
    const shop = transactions(holdfast, { tables: TABLES });
    const again = await shop.transact((tx) => tx.delete('items', ITEM), { key: 'k' });
    expect(again).toMatchObject({ isReplay: true, value: { order: 7 } });
    expect(await migrate(holdfast)).toMatchObject({ converted: 0, removed: 0, conflicts: [] });
  });

  it('ends up the same if the migration is interrupted after every write', async () => {
    await migrate(await copy('whole'));
    await copy('interrupted');
    let runs = 0;
    let writes = 0;
    do {
      runs += 1;
      writes = 0;
      const client = new DynamoDB(clientConfig);
      await using holdfast = new Holdfast({ table: 'interrupted', client });
      client.middlewareStack.add((next, { commandName }) => async (request) => {
        const response = await next(request);
        if (/Put|Delete/.test(`${commandName}`)) writes += 1;
        if (writes > 0) void holdfast.close();
        return response;
      });
      await migrate(holdfast).catch((error) => expect(error.code).toBe('closed'));
    } while (writes > 0);
    expect(runs).toBeGreaterThan(30);
    expect(await rowsOf('interrupted')).toEqual(await rowsOf('whole'));
  });

  it('keeps both claims of a name, and what an old process still holds', async () => {
    await copy('conflicts');
    const latest = load(buildRelease(LATEST_RELEASE), '', '/naming');
    await using newer = new latest.Holdfast({ table: 'conflicts', clientConfig });
    await using older = new old.Holdfast({ table: 'conflicts', clientConfig });
    await latest.names(newer, 'users').claim(HEART, { owner: 'second' });
    await latest.names(newer, 'users').claim('both', { owner: 'new' });
    await old.names(older, 'users').claim('both', { owner: 'old' });
    await using _ = await older.lock('busy').acquire({ leaseMs: 120_000 });
    const { code, stdout } = await run('conflicts', 'table migrate');
    expect(code).toBe(1);
    for (const text of ["'h' and 'second'", "'old' and 'new'", 'held until']) {
      expect(stdout).toContain(text);
    }
    expect(await old.names(older, 'users').resolve(HEART)).toMatchObject({ owner: 'h' });
    expect(await latest.names(newer, 'users').resolve(HEART)).toMatchObject({ owner: 'second' });
    expect(await latest.names(newer, 'users').resolve('Zoë')).toMatchObject({ owner: 'z' });
  });
});

describe('unusual data of version 0.1.0', { timeout: 120_000 }, () => {
  async function bothVersions(table: string) {
    const before = new old.Holdfast({ table, clientConfig });
    const after = new Holdfast({ table, clientConfig });
    onTestFinished(async () => void (await Promise.all([before.close(), after.close()])));
    await before.createTable();
    return { before, after };
  }

  it('keeps ids with their own layout in order', async () => {
    const { before, after } = await bothVersions('layouts');
    const options = {
      as: 'string',
      bits: { time: 43, slot: 3, sequence: 9 },
      epochMs: 1e12,
    } as const;
    const [custom, usual] = [
      old.ids(before, 'custom', options),
      old.ids(before, 'usual', { as: 'string' }),
    ];
    await Promise.all([custom.ready(), usual.ready()]);
    const [customId, usualId] = [custom.next(), usual.next()];
    await before.close();
    expect(await migrate(after)).toMatchObject({ conflicts: [] });
    await expect(ids(after, 'custom').ready()).rejects.toMatchObject({ code: 'layout-mismatch' });
    const today = ids(after, 'custom', options);
    await today.ready();
    expect(today.decode(customId)).toEqual(custom.decode(customId));
    expect(ids(after, 'usual', { as: 'string' }).decode(usualId)).toEqual(usual.decode(usualId));
    await expect.poll(() => today.next() > customId, { timeout: 10_000 }).toBe(true);
    expect(Math.abs(custom.decode(today.next()).timeMs - Date.now())).toBeLessThan(HOUR_MS);
  });

  it('keeps cursors, and revives neither compacted nor aborted versions', async () => {
    const { before, after } = await bothVersions('compacted');
    const written = old.config(before, 'it', { history: { versions: 4 } });
    for (const value of [1, 2, 3, 4]) await written.publish(value);
    const { cursor } = (await written.watch().next()).value;
    await written.publish(5, {
      rollout: { schedule: { kind: 'linear', percent: 1, everyMs: HOUR_MS } },
    });
    await written.rollout.abort();
    await written.publish(6);
    const history = await written.history();
    await before.close();
    await migrate(after);
    const today = config(after, 'it');
    expect(history).toHaveLength(4);
    const [newest, aborted, ...older] = history;
    const outcome = { rollout: { state: 'aborted' } };
    expect(await today.history()).toEqual([newest, { ...aborted, ...outcome }, ...older]);
    expect((await today.watch({ cursor, mode: 'every' }).next()).value).toMatchObject({
      type: 'changed',
      version: 5,
    });
    await today.rollback();
    expect((await today.get({ maxAgeMs: 0 })).value).toBe(4);
  });

  it('leaves an interrupted transaction for sweep() to finish', async () => {
    const { before, after } = await bothVersions('unfinished');
    await bothVersions('stock');
    const options = { tables: { stock: ['pk', 'sk'] }, orphanMs: 200 };
    // The process dies once the commit is decided, before it has applied anything.
    const { requestHandler: real } = dynamo.config;
    let isDead = false;
    const handle = async (request: Parameters<typeof real.handle>[0]) => {
      if (isDead) return new Promise(() => undefined);
      const response = await real.handle(request);
      isDead ||= Buffer.from(request.body).includes('"committed"');
      return response;
    };
    const dying = new old.Holdfast({
      table: 'unfinished',
      clientConfig: { ...clientConfig, requestHandler: { handle } },
    });
    const order = (tx: typeof old) => {
      for (const sk of ['a', 'b']) tx.put('stock', { pk: 'a', sk, n: 1 });
      return 7;
    };
    await old
      .transactions(dying, options)
      .transact(order, { idempotencyKey: 'k', acknowledge: 'decided' });
    void dying.close();
    expect((await migrate(after)).conflicts[0]?.reason).toContain('sweep()');
    await old.transactions(before, options).sweep();
    expect(await migrate(after)).toMatchObject({ conflicts: [] });
    expect(await rowsOf('stock')).toMatchObject([{ n: { N: '1' } }, { n: { N: '1' } }]);
    expect(await transactions(after, { tables: {} }).outcome('k')).toMatchObject({ value: 7 });
  });
});
