/** Ordinary senders and handlers that a crash test could misjudge, with a wrong and a correct twin. */
import { describe, expect, it } from 'vitest';
import { captureWarnings } from '../../../support/stage/warnings.ts';
import { reportOf, startRig } from './rig.ts';
import { saveSamples } from './samples.ts';

type Rig = Awaited<ReturnType<typeof startRig>>;

const LAGGING_GET = `const peek = async (id) => (await send('GetItem', { TableName, Key: key(id) })).Item;`;
const COUNT = `await send('UpdateItem', increment);`;
/** Throws while an earlier attempt's claim lasts. */
const claimFor = (minutes: number) => `
  await put('claim', {
    Item: { ...key('claim'), ends: { N: String(Date.now() + ${minutes} * 60_000) } },
    ConditionExpression: 'attribute_not_exists(id) OR ends < :now',
    ExpressionAttributeValues: { ':now': { N: String(Date.now()) } },
  });`;

describe('a loop of default reads', () => {
  const addName = (condition: string, afterRefusal: string) => `${LAGGING_GET}
    for (;;) {
      const team = await peek('team');
      if (team?.[event]) return;
      const version = team?.version ?? { N: '0' };
      const Item = { ...team, ...key('team'), [event]: { BOOL: true }, version: { N: String(+version.N + 1) } };
      if (await put('team', { Item, ...${condition} }).catch(() => false)) return;
      ${afterRefusal}
    }`;
  const IF_UNCHANGED = `{ ConditionExpression: 'attribute_not_exists(id) OR version = :read',
    ExpressionAttributeValues: { ':read': version } }`;

  async function testTeam({ crash, get }: Rig, handler: string, timeoutMs = 30_000) {
    const check = async () => expect(await get('team')).toMatchObject({ ada: true, bob: true });
    const faults = ['kill-after data PutItem #1', 'overlap data PutItem #1'];
    return crash(handler, { events: ['ada', 'bob'], faults, timeoutMs, check });
  }

  it.each([
    ['at once', '', undefined],
    ['with pauses until its timeout', 'await sleep(50);', 3_000],
  ])('passes as optimistic locking that retries %s', async (_, pause, timeoutMs) => {
    const rig = await startRig();
    const warnings = captureWarnings();
    expect(await testTeam(rig, addName(IF_UNCHANGED, pause), timeoutMs)).toEqual({ runs: 6 });
    expect(warnings).toEqual([]);
  });

  it('is found without its condition', async () => {
    const test = testTeam(await startRig(), addName('{}', ''));
    expect(await reportOf(test)).toMatch(/without a fault.*not consistent/s);
  });

  it('has the work behind it tested, and its help shown', async () => {
    const { crash, get } = await startRig();
    const handler = `${LAGGING_GET} await put('order'); while (!(await peek('order'))); ${COUNT}`;
    const report = await reportOf(
      crash(handler, { check: async () => (await get('count'))?.n === 1 }),
    );
    expect(report).toMatch(/killed just after: UpdateItem.*\(4 times\)\n.*found {2}<- is current/s);
  });

  it('gets help if it gives up, and the test fails', async () => {
    const { crash } = await startRig();
    const handler = `${LAGGING_GET} await put('order');
      for (let turn = 0; turn < 6; turn += 1) if (await peek('order')) return 'found';`;
    expect(await crash(handler, { check: ([result]) => result === 'found' })).toEqual({ runs: 2 });
  });

  it('keeps its runs if it gives up, and its retry succeeds', async () => {
    const { crash } = await startRig();
    const handler = `${LAGGING_GET} await put('order');
      for (let turn = 0; turn < 50; turn += 1) if (await peek('order')) return;
      throw new Error('no order');`;
    expect(await crash(handler, { faults: ['error data GetItem #50'] })).toEqual({ runs: 2 });
  });

  it.each([
    ['a batch', `for (let turn = 0; turn < 6; turn += 1) { seen = await peek('count'); ${COUNT} }`],
    [
      'other reads',
      `${COUNT} for (let turn = 0; turn < 6; turn += 1) await peek('settings'); seen = await peek('count');`,
    ],
  ])('hides no forgotten ConsistentRead in %s', async (_, body) => {
    const { crash } = await startRig();
    const test = crash(`${LAGGING_GET} let seen; ${body} return Boolean(seen);`, {
      check: ([hasSeen]) => hasSeen,
    });
    expect(await reportOf(test)).toContain('fails without a fault');
  });

  it('is not made of the events of a warm environment', async () => {
    const { crash } = await startRig();
    const handler = `${LAGGING_GET} return event === 0 ? put('a') : Boolean(await peek('a'));`;
    const test = crash(handler, { events: [0, 1, 2, 3, 4, 5], check: (results) => results[5] });
    expect(await reportOf(test)).toContain('without a fault, if events[0] comes first');
  });
});

describe('a slow rival', () => {
  const overlap = { events: [0, 1], faults: ['overlap data UpdateItem #1 events[0]'] };

  it.each([
    ['before', 'await sleep(2_500);'],
    ['after', `await get('settings'); await sleep(2_500);`],
  ])('that works %s its first request overlaps, which finds the bug', async (_, work) => {
    const { crash, get } = await startRig();
    const check = async () => (await get('count'))?.n === 1;
    const handler = `if (event) { ${work} } if (!(await get('count'))) ${COUNT}`;
    expect(await reportOf(crash(handler, { ...overlap, check }))).toContain(
      'the later events run just before',
    );
  });

  it('gets a warning if it is slower than without a fault, and so never overlaps', async () => {
    const { crash } = await startRig();
    const warnings = captureWarnings();
    let runs = 0;
    const events = [0, () => (runs > 2 ? 4_000 : 0)];
    const handler = `await sleep(event); if (!(await get('count'))) ${COUNT}`;
    await crash(handler, { ...overlap, events, setup: () => ++runs });
    expect(warnings).toEqual([expect.stringContaining('events[1] never overlapped')]);
  });

  it('costs the paused invocation no lease', async () => {
    const { stack, get } = await startRig();
    const test = stack.crashTest(await saveSamples(), {
      ...overlap,
      handler: 'countAfterWork',
      events: [{ workMs: 0 }, { workMs: 6_000 }],
      faults: ['overlap data PutItem #1 events[0]'],
      retryDelaysMs: [],
      check: async () => (await get('count'))?.n === 2,
    });
    expect(await test).toEqual({ runs: 3 });
  });
});

describe('a claim that blocks the retries of its event', () => {
  const BRIDGE = { 'detail-type': 'Order placed' };

  async function testClaim(rig: Rig, minutes: number, event: object, retryDelaysMs?: number[]) {
    const { crash, get } = rig;
    let checks = 0;
    const { runs } = await crash(`${claimFor(minutes)} await put('done');`, {
      events: [event],
      faults: ['kill-after data PutItem #1'],
      retryDelaysMs,
      check: async () => ++checks && Boolean(await get('done')),
    });
    return { runs, checks, done: await get('done') };
  }

  it('fails the test if Lambda would drop the event', async () => {
    const test = testClaim(await startRig(), 5, BRIDGE);
    expect(await reportOf(test)).toMatch(/both retries that Lambda makes.*'kill-after /s);
  });

  it.each([
    ["Lambda's second retry", 2, BRIDGE, undefined],
    ['a queue', 5, { Records: [{ eventSource: 'aws:sqs' }] }, undefined],
    ['a sender with delays of its own', 5, BRIDGE, [60_000, 300_000]],
  ])('passes if %s outlasts it', async (_, minutes, event, delays) => {
    const rig = await startRig();
    const warnings = captureWarnings();
    expect(await testClaim(rig, minutes, event, delays)).toMatchObject({ runs: 2, checks: 2 });
    expect(warnings).toEqual([]);
  });
});

it('a webhook passes if each attempt is signed, and is told so otherwise', async () => {
  const { crash, get } = await startRig();
  const handler = `if (Math.abs(Date.now() - event.signedMs) > 300_000) return { statusCode: 401 };
    ${claimFor(2)} await put('done');`;
  const check = async () => Boolean(await get('done'));
  const fixed = crash(handler, { check, events: [{ signedMs: Date.now() }] });
  expect(await reportOf(fixed)).toContain('got a 401 after a delay. If its signature has expired');
  const signed = crash(handler, { check, events: [async ({ nowMs }) => ({ signedMs: nowMs })] });
  expect(await signed).toEqual({ runs: 3 });
});

describe('a consumer that reads before it writes', () => {
  const eventOf = (eventSourceARN: string, MessageGroupId: string) => ({
    Records: [{ eventSourceARN, attributes: { MessageGroupId } }],
  });

  async function testConsumer(events: object[], handler = `if (!(await get('count'))) ${COUNT}`) {
    const { crash, get } = await startRig();
    const check = async () => (await get('count'))?.n === 1;
    return crash(handler, { events, check, faults: ['overlap', 'duplicate'] });
  }

  it('passes within one group of a FIFO queue', async () => {
    const events = [eventOf('q.fifo', 'a'), eventOf('q.fifo', 'a')];
    expect(await testConsumer(events)).toEqual({ runs: 4 });
  });

  it.each([
    ['two groups', [eventOf('q.fifo', 'a'), eventOf('q.fifo', 'b')], 'the later events run'],
    ['a standard queue', [eventOf('q', 'a')], 'a duplicate runs'],
  ])('fails with %s', async (_, events, story) => {
    expect(await reportOf(testConsumer(events))).toContain(story);
  });

  it('fails if it ignores what it reads, after a copy that has ended', async () => {
    const test = testConsumer([eventOf('q.fifo', 'a')], `await get('count'); ${COUNT}`);
    expect(await reportOf(test)).toMatch(/B {2}returns null\nA {2}gets events\[0\]/);
  });
});

describe('a sender that never retries', () => {
  const never = { retryDelaysMs: [], faults: ['kill-after'] };

  it('shows half of two writes, and passes a transaction', async () => {
    const { crash, get } = await startRig();
    const check = async () => Boolean(await get('a')) === Boolean(await get('b'));
    const apart = crash(`await put('a'); await put('b');`, { ...never, check });
    expect(await reportOf(apart)).toMatch(/is killed\n\nError: `check` returned false/);
    const together = `await send('TransactWriteItems', {
      TransactItems: ['a', 'b'].map((id) => ({ Put: { TableName, Item: key(id) } })) });`;
    expect(await crash(together, { ...never, check })).toEqual({ runs: 2 });
  });

  it('has a result for a lost event, and sends the next one a minute later', async () => {
    const { crash } = await startRig();
    const test = crash(`await put('a'); return 'done';`, {
      ...never,
      events: [1, 2],
      check: (results) => expect(results[0]).toBe('done'),
    });
    expect(await reportOf(test)).toMatch(/is killed\n +\(1 min later\)\nB .*errorType/s);
  });

  it('fails the test if its event fails without a fault', async () => {
    const { crash } = await startRig();
    const test = crash(`await put('a'); throw 'no';`, never);
    expect(await reportOf(test)).toMatch(/without a fault.*fails, and gets no retry/s);
  });
});
