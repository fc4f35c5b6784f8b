import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { reportOf, startRig } from './rig.ts';

describe('an overlap', () => {
  const overlap = { events: ['a', 'b'], faults: ['overlap data UpdateItem #1 events[0]'] };

  it('shares no memory between its invocations', async () => {
    const { crash } = await startRig();
    const handler = `return globalThis.last = Promise.resolve(globalThis.last).then(async () =>
      !(await get('count')) && Boolean(await send('UpdateItem', increment)));`;
    const test = crash(handler, { ...overlap, check: ([first, second]) => first !== second });
    expect(await reportOf(test)).toMatch(/A {2}is paused\nB {2}gets events\[1\]/);
  });

  it('is no timeout, and ends although its rival neither ends nor polls', async () => {
    const { crash } = await startRig();
    const handler = `
      if (event === 'a') {
        const deadlineMs = Date.now() + context.getRemainingTimeInMillis();
        await put('begun');
        await send('UpdateItem', increment);
        return deadlineMs - Date.now();
      }
      if ((await get('begun')) && !(await get('count'))) {
        await sleep(2_100);
        while (!(await get('count')));
      }`;
    const test = crash(handler, {
      ...overlap,
      timeoutMs: 2_200,
      check: ([leftMs]) => expect(leftMs).toBeGreaterThan(200),
    });
    expect(await test).toEqual({ runs: 3 });
  });

  it('drops a held request whose client has timed out', async () => {
    const { crash, get } = await startRig();
    // The rival tells the paused invocation to give up, and waits until it has.
    const handler = `
      const channel = new BroadcastChannel('crash test of a held request');
      const heard = new Promise((resolve) => channel.addEventListener('message', resolve));
      if (event === 'b') {
        if (!(await get('begun')) || (await get('count'))) return;
        channel.postMessage('give up');
        return heard.then(() => get('count'));
      }
      const timeout = new AbortController();
      heard.then(() => timeout.abort());
      await put('begun');
      await send('UpdateItem', increment, { signal: timeout.signal }).catch(() => {
        channel.postMessage('done');
        return send('UpdateItem', increment);
      });`;
    const check = async () => expect(await get('count')).toMatchObject({ n: 1 });
    expect(await crash(handler, { ...overlap, check })).toEqual({ runs: 3 });
  });
});

describe('a simulated delay', () => {
  it('moves the dates of the handler and the table, and ends the read lag', async () => {
    const { crash } = await startRig();
    const handler = `
      const { Item, date } = await send('GetItem', { TableName, Key: key('a') });
      if (!Item) return put('a').then(() => ({ statusCode: 503 }));
      return [Date.now(), +new Date(), Date.parse(Date()), Date.parse(date)];`;
    const hoursAhead = (ms: number) => Math.round((ms - Date.now()) / 3_600_000);
    const test = crash(handler, {
      retryDelaysMs: [7_200_000],
      check: ([dates]) => expect((dates as number[]).map(hoursAhead)).toEqual([2, 2, 2, 2]),
    });
    expect(await test).toEqual({ runs: 2 });
  });

  it("outlasts a transaction's token after ten minutes", async () => {
    const { crash, get } = await startRig();
    const handler = `await send('TransactWriteItems', { TransactItems: [{ Update: increment }], ClientRequestToken: 't' });`;
    const check = async () => (await get('count'))?.n === 1;
    await crash(handler, { check, retryDelaysMs: [540_000] });
    const report = await reportOf(crash(handler, { check, retryDelaysMs: [600_000] }));
    expect(report).toContain('(10 min later)');
  });

  it('gives a slow subscriber time to work', async () => {
    const { crash, stack, put } = await startRig();
    await stack.subscribeToTable('data', () => sleep(100).then(() => put('approved')));
    const handler = `await put('order'); return { statusCode: (await get('approved')) ? 200 : 503 };`;
    expect(await crash(handler, { retryDelaysMs: [60_000] })).toEqual({ runs: 2 });
  });

  it('comes before the later events, which keep all their retries', async () => {
    const { crash } = await startRig();
    const handler = `if (event === 'create') await put('order'); else if (!(await get('order'))) throw 'early';`;
    let runs = 0;
    const test = crash(handler, {
      events: ['create', 'ship'],
      faults: ['kill-before'],
      retryDelaysMs: [30_000],
      check: () => ++runs !== 3,
    });
    expect((await reportOf(test)).match(/gets .*|\d+ s later|returned false/g)).toEqual([
      ...['gets events[0]', '30 s later', 'gets events[1]', 'gets events[0]'],
      ...['30 s later', 'gets events[1]', 'returned false'],
    ]);
  });

  it('holds no write back for more than 15 minutes', async () => {
    const { crash } = await startRig();
    const options = { faults: ['late-write'], retryDelaysMs: [960_000] };
    const report = await reportOf(crash(`await put('a', IF_NEW);`, options));
    expect(report).toMatch(/arrives late\n +\(16 min later\)/);
  });
});
