/** What a crash test with default options does around the retries of an event. */
import { describe, expect, it } from 'vitest';
import { reportOf, startRig } from './rig.ts';

const PEEK = `const peek = async (id) => (await send('GetItem', { TableName, Key: key(id) })).Item;`;
const STREAM = { Records: [{ eventSource: 'aws:kinesis' }] };

describe('a default read', () => {
  const readBack = `${PEEK} await put('order'); return Boolean(await peek('order'));`;

  it.each([
    [{}, false],
    [{ readLagMs: 0 }, true],
  ])('of the handler, on a stack with %j, sees its write: %s', async (options, expected) => {
    const { crash } = await startRig(options);
    const seen: unknown[] = [];
    await crash(readBack, { check: ([result]) => seen.push(result) });
    expect(seen[0]).toBe(expected);
  });

  it('of setup is current, and so is one after the test', async () => {
    const { crash, put, peek } = await startRig();
    const seen: unknown[] = [];
    const readOwnWrite = async (id: string) => seen.push((await put(id).then(() => peek(id)))?.id);
    await crash(`await put('order');`, { setup: () => readOwnWrite('seed') });
    await readOwnWrite('later');
    expect(seen).toEqual(['seed', 'seed', 'later']);
  });
});

describe('work that only a retry does', () => {
  const payment = (work: string) => `
    if (!(await get('asked'))) { await put('asked'); throw new Error('not yet'); }
    ${work}`;
  const MARKS_FIRST = `if (await put('seen', IF_NEW).catch(() => false)) await put('credit');`;

  async function testPayment(work: string, retryDelaysMs?: number[]) {
    const { crash, get } = await startRig();
    return crash(payment(work), { retryDelaysMs, check: async () => Boolean(await get('credit')) });
  }

  it('gets faults, which find its bug', async () => {
    expect(await reportOf(testPayment(MARKS_FIRST))).toMatch(
      /in retry 1 if it is killed just after: PutItem data id=seen.*events\[0\] in retry 1'/s,
    );
  });

  it('passes if it can be repeated', async () => {
    expect(await testPayment(`await put('other'); await put('credit');`)).toEqual({ runs: 4 });
  });

  it('gets no fault in the last attempt', async () => {
    expect(await testPayment(MARKS_FIRST, [60_000])).toEqual({ runs: 2 });
  });
});

it("Lambda's own retry has the request id of the attempt that was killed", async () => {
  const { crash, get } = await startRig();
  const handler = `await put(context.awsRequestId, IF_NEW).catch(() => put('same id'));`;
  const seen: boolean[] = [];
  const check = async () => seen.push(Boolean(await get('same id')));
  await crash(handler, { events: [{ 'detail-type': 'Order placed' }], check });
  expect(seen).toEqual([false, true]);
});

describe.each([
  ['a stream', STREAM],
  ['a queue', { Records: [{ eventSource: 'aws:sqs' }] }],
])('the batch of %s', (_, batch) => {
  const whileClaimed = (reaction: string) => `
    const isFree = await put('claim', {
      Item: { ...key('claim'), ends: { N: String(Date.now() + 30_000) } },
      ConditionExpression: 'attribute_not_exists(id) OR ends < :now',
      ExpressionAttributeValues: { ':now': { N: String(Date.now()) } },
    }).catch(() => false);
    if (!isFree) ${reaction};
    await put('done');`;

  async function testClaim(reaction: string, event: object) {
    const { crash, get } = await startRig();
    const check = async () => Boolean(await get('done'));
    return crash(whileClaimed(reaction), {
      events: [event],
      faults: ['kill-after data PutItem #1'],
      check,
    });
  }

  it('is retried at once, which finds a handler that skips what is claimed', async () => {
    expect(await reportOf(testClaim('return', batch))).toContain('`check` returned false');
    expect(await testClaim('return', {})).toEqual({ runs: 2 });
  });

  it('is retried later too, so a handler that throws passes', async () => {
    expect(await testClaim(`throw new Error('busy')`, batch)).toEqual({ runs: 2 });
  });
});
