import { describe, expect, it } from 'vitest';
import { Delivery } from '../../../../lib/local/crash-test/delivery.ts';

const POLICY = { retryDelaysMs: [10, 20] };
const returned = (result: unknown) => ({ kind: 'returned', json: JSON.stringify(result) }) as const;

describe("a crash test's sender", () => {
  it.each([
    [null, 'done'],
    [{ statusCode: 499 }, 'done'],
    [{ statusCode: 500 }, 'retrying'],
    [{ batchItemFailures: [] }, 'done'],
    [{ batchItemFailures: [{}] }, 'retrying'],
  ])('after the result %j is %s', async (result, state) => {
    const delivery = new Delivery(0, '{}', POLICY);
    await delivery.finishAttempt(returned(result));
    expect(delivery).toMatchObject({ state, result });
  });

  it.each([
    [{ Records: [{ eventSource: 'aws:sqs' }] }, 'done'],
    [{ Records: [{ EventSource: 'aws:sns' }] }, 'done'],
    [{ 'detail-type': 'Order placed' }, 'done'],
    [{ Records: [{ title: 'an album' }] }, 'retrying'],
  ])('of %j is %s after a status of 500', async (event, state) => {
    const delivery = new Delivery(0, JSON.stringify(event), POLICY);
    await delivery.finishAttempt(returned({ statusCode: 500 }));
    expect(delivery.state).toBe(state);
  });

  it('retries a crash after each delay, whatever shouldRetry says', async () => {
    const delivery = new Delivery(0, '{}', { ...POLICY, shouldRetry: () => false });
    const attempts = [];
    while (delivery.isPending) {
      attempts.push(delivery.dueMs);
      await delivery.finishAttempt({ kind: 'died', how: 'is killed' });
    }
    expect([attempts, delivery.state]).toEqual([[0, 10, 30], 'failed']);
  });

  it('awaits shouldRetry, and names it in its error', async () => {
    const shouldRetry = () => Promise.reject(new Error('no body'));
    const finished = new Delivery(0, '{}', { ...POLICY, shouldRetry }).finishAttempt(returned(1));
    await expect(finished).rejects.toThrow('`shouldRetry` throws Error: no body');
  });

  it('makes an event for each attempt, but sends the rest of a batch as it was', async () => {
    const batchAt = (nowMs: number, ids = 'ab') =>
      JSON.stringify({ Records: [...ids].map((id) => ({ messageId: `${id}${nowMs}` })) });
    const delivery = new Delivery(0, async (nowMs) => batchAt(nowMs), POLICY);
    expect(await delivery.beginAttempt(1)).toMatchObject({ json: batchAt(1) });
    await delivery.finishAttempt({ kind: 'died', how: 'is killed' });
    expect(await delivery.beginAttempt(2)).toMatchObject({ json: batchAt(2) });
    // A duplicate must not replace the event of the attempt that is running.
    expect(await delivery.duplicateAt(3)).toMatchObject({ json: batchAt(3) });
    await delivery.finishAttempt(returned({ batchItemFailures: [{ itemIdentifier: 'b2' }] }));
    expect(await delivery.beginAttempt(4)).toMatchObject({ json: batchAt(2, 'b') });
    expect(delivery.successes).toEqual([false, true]);
  });

  it.each([
    [{ 'detail-type': 'Order placed' }, [0, 0, 0, 3, 3]],
    [{ Records: [{ eventSource: 'aws:sqs' }] }, [0, 1, 2, 3, 4]],
  ])('gives the attempts of %j the request ids of the attempts %j', async (event, expected) => {
    const delivery = new Delivery(0, JSON.stringify(event), { retryDelaysMs: [1, 2, 3, 4] });
    const ids: string[] = [];
    while (delivery.isPending) {
      ids.push((await delivery.beginAttempt(0)).awsRequestId);
      expect(ids).not.toContain((await delivery.duplicateAt(0)).awsRequestId);
      await delivery.finishAttempt({ kind: 'died', how: 'is killed' });
    }
    expect(ids.map((id) => ids.indexOf(id))).toEqual(expected);
  });

  it("names an event's function in its error", async () => {
    const delivery = new Delivery(2, () => Promise.reject(new Error('no key')), POLICY);
    await expect(delivery.beginAttempt(0)).rejects.toThrow('events[2] fails with Error: no key');
  });

  const RECORDS = {
    SQS: (messageId: string) => ({ messageId }),
    DynamoDB: (SequenceNumber: string) => ({ dynamodb: { SequenceNumber } }),
    Kinesis: (sequenceNumber: string) => ({ kinesis: { sequenceNumber } }),
  };
  it.each([
    ['SQS', '42', '24'],
    ['SQS', '29', '1234'],
    ['DynamoDB', '42', '234'],
    ['Kinesis', '3', '34'],
  ] as const)('of %s answers the failed records %s with %s', async (source, failed, repeated) => {
    const batchOf = (ids: string) =>
      JSON.stringify({ Records: [...ids].map<object>(RECORDS[source]) });
    const delivery = new Delivery(0, batchOf('1234'), POLICY);
    const batchItemFailures = [...failed].map((itemIdentifier) => ({ itemIdentifier }));
    await delivery.finishAttempt(returned({ batchItemFailures }));
    expect(delivery).toMatchObject({ json: batchOf(repeated), isPartial: repeated !== '1234' });
  });
});
