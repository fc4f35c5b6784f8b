import { describe, expect, it, vi } from 'vitest';
import { reportOf, startRig } from './rig.ts';

describe('an event that fails in every retry', () => {
  it('reaches the check if it is also refused without a fault', async () => {
    const { crash } = await startRig();
    const refusal = { errorType: 'Error', errorMessage: 'ConditionalCheckFailedException' };
    const test = crash(`await put('seat', IF_NEW); return 'yours';`, {
      events: [1, 2],
      faults: ['overlap'],
      check: (results) => expect(new Set(results)).toEqual(new Set(['yours', refusal])),
    });
    expect(await test).toEqual({ runs: 4 });
  });

  it.each([
    ['only after a fault', `await put('a', IF_NEW);`, [1], /^events\[0\] goes wrong/],
    ['like all others', `await put('a'); throw 'no';`, [1, 2], /without a fault.*string: no/s],
    ['by an exit', `await put('a'); if (event) process.exit(3);`, [0, 1], /exits with code 3/],
  ])('fails the test if it does so %s', async (_, handler, events, story) => {
    const { crash } = await startRig();
    const report = await reportOf(crash(handler, { events, retryDelaysMs: [1] }));
    expect(report).toMatch(story);
    expect(report).toContain('fails in every retry');
  });

  // A correct consumer can refuse other records after a fault, so only the check can judge them.
  it('shows the check a record that fails for good beside a poison message', async () => {
    const { crash } = await startRig();
    const handler = `
      const batchItemFailures = [];
      for (const { messageId: itemIdentifier } of event.Records) {
        const isStored = itemIdentifier === 'good' && (await put('a', IF_NEW).catch(() => false));
        if (!isStored) batchItemFailures.push({ itemIdentifier });
      }
      return { batchItemFailures };`;
    const test = crash(handler, {
      events: [{ Records: [{ messageId: 'good' }, { messageId: 'poison' }] }],
      check: ([result]) =>
        expect(result).toEqual({ batchItemFailures: [{ itemIdentifier: 'poison' }] }),
    });
    expect(await reportOf(test)).toMatch(/is killed just after.*returns .*"good".*"poison"/s);
  });
});

describe('a test that fails without a fault', () => {
  it('says that a 409 was not retried', async () => {
    const { crash } = await startRig();
    const test = crash(`await put('a'); return { statusCode: 409 };`, { check: () => false });
    const report = await reportOf(test);
    expect(report).toMatch(/without a fault.*wasn't retried after its 409.*`shouldRetry`/s);
    expect(report).not.toContain('no request');
  });

  it('says that no request has reached the stack', async () => {
    const { crash } = await startRig();
    const report = await reportOf(crash('', { check: () => false }));
    expect(report).toMatch(/without a fault.*sent no request to the stack.*`endpoint`/s);
  });
});

it('a crash test fails if its faults miss their requests', async () => {
  const { crash, put } = await startRig();
  let runs = 0;
  const test = crash(`if (!(await get('a'))) await put('a');`, { setup: () => runs++ && put('a') });
  expect(await reportOf(test)).toContain('1 of 1 faults missed their request');
});

it('a crash test finds the message that a consumer of SQS loses by returning 500', async () => {
  const { crash, get } = await startRig();
  const test = crash(`return put('a').catch(() => ({ statusCode: 500 }));`, {
    events: [{ Records: [{ eventSource: 'aws:sqs' }] }],
    faults: ['error'],
    check: async () => Boolean(await get('a')),
  });
  expect(await reportOf(test)).toContain("events[0] wasn't retried after its 500. SQS");
});

it("a subscriber's error fails the run that has caused it", async () => {
  const { crash, stack } = await startRig();
  const filters = [{ eventName: ['MODIFY'] }];
  await stack.subscribeToTable('data', () => Promise.reject(new Error('twice')), { filters });
  const report = await reportOf(crash(`await send('UpdateItem', increment);`));
  expect(report).toMatch(/is killed just after.*Error: twice/s);
});

describe('a call to another AWS service', () => {
  const publish = `require('node:http').get(process.env.AWS_ENDPOINT_URL,
    { headers: { authorization: 'Credential=local/20270101/local/sns/aws4_request' } }, done)`;
  const overHttp2 = `require('node:http2').connect(process.env.AWS_ENDPOINT_URL)
    .on('error', done).on('close', done)`;

  it.each([
    ['sns', publish],
    ['an AWS service over HTTP/2', overHttp2],
  ])('fails the test, although the handler swallows its refusal: %s', async (service, call) => {
    const { crash } = await startRig();
    const report = await reportOf(crash(`await put('a'); await new Promise((done) => ${call});`));
    expect(report).toContain(`A  calls ${service}`);
    expect(report).toContain(`lacks a stand-in for ${service}.`);
    expect(report).not.toContain('Look for');
  });
});

describe('a crash test that its runner has given up', () => {
  const countResources = () =>
    process.getActiveResourcesInfo().filter((kind) => /TCPServerWrap|MessagePort/.test(kind))
      .length;

  it('ends at a reset, and leaves no thread, port, or write', async () => {
    const { crash, stack, get } = await startRig();
    const before = countResources();
    const ended = crash(`for (;;) await put('a');`).catch((error) => error);
    await vi.waitUntil(() => get('a'), 20_000);
    expect(countResources()).toBeGreaterThan(before);
    await expect(crash('')).rejects.toThrow('another crashTest is still running');
    await stack.reset();
    expect(await ended).toMatchObject({ code: 'closed' });
    expect(await get('a')).toBeUndefined();
    expect(countResources()).toBeLessThanOrEqual(before);
    expect(await crash(`await put('b');`, { setup: () => stack.reset() })).toEqual({ runs: 2 });
  });

  it('ends at a stop before its first thread has started', async () => {
    const { crash, stack } = await startRig();
    const ended = crash('').catch((error) => error);
    const stopped = stack.stop();
    await expect(crash('')).rejects.toMatchObject({ code: 'closed' });
    await stopped;
    expect(await ended).toMatchObject({ code: 'closed' });
  });

  it("leaves none of its setup's items to the next test, and can't reset that test", async () => {
    const { crash, stack, put, get } = await startRig();
    const [begun, lateReset] = [Promise.withResolvers<void>(), Promise.withResolvers<unknown>()];
    async function setup() {
      begun.resolve();
      for (const id of 'abcdefgh') await put(id);
      lateReset.resolve(await stack.reset().catch((error) => error));
    }
    const ended = crash('', { setup }).catch((error) => error);
    await begun.promise;
    await stack.reset();
    expect(await lateReset.promise).toBe(await ended);
    expect(await get('h')).toBeUndefined();
  });
});
