import { afterEach, describe, expect, test, vi } from 'vitest';
import { sleep } from '../../../../lib/core/util/clock.ts';
import { VirtualTable } from '../../../../lib/testing/index.ts';
import { guarantee } from '../../../mutation/control.ts';

afterEach(() => vi.unstubAllEnvs());

describe('a wrapped handler that a unit test calls', () => {
  test.each<[string, object | null | undefined]>([
    ['no context', undefined],
    ['null', null],
    ['a partial context', { awsRequestId: 'request-1' }],
    ['a stub that returns nothing', { getRemainingTimeInMillis: () => {} }],
    ['a stub that throws', { getRemainingTimeInMillis: () => expect.fail('not implemented') }],
  ])('gets %s as it is, and releases what it forgets', async (_, given) => {
    const table = new VirtualTable();
    const { holdfast } = table.process('test');
    const lock = holdfast.lock('it');
    const handler = holdfast.handler(async (_: object, context: unknown) => {
      await lock.acquire();
      return context;
    });
    expect(await table.clock.run(handler({}, given))).toBe(given);
    expect(await table.clock.run(lock.isHeld())).toBe(false);
  });

  test('has no deadline', async () => {
    const table = new VirtualTable();
    const { holdfast, clock } = table.process('test');
    const handler = holdfast.handler(async () => {
      await sleep(clock, 7_200_000);
      return holdfast.lock('it').using(() => 'done');
    });
    expect(await table.clock.run(handler(), 7_300_000)).toBe('done');
  });

  guarantee(
    'is told in Lambda what its context lacks',
    { without: 'context-optional-in-lambda' },
    async (library) => {
      const table = new library.VirtualTable();
      const { holdfast } = table.process('function', { mode: 'service' });
      vi.stubEnv('AWS_LAMBDA_FUNCTION_NAME', 'upload');
      const handler = holdfast.handler((event: string) => event);
      const outcome = await table.clock.run(handler('ran', {})).catch(String);
      return outcome.includes('getRemainingTimeInMillis');
    },
  );
});

test("a decorator with a wrapped handler's type can use its context", async () => {
  const inner = new VirtualTable()
    .process('test')
    .holdfast.handler(async (event: number, context: { awsRequestId: string }) => [event, context]);
  const seen: string[] = [];
  const logged: typeof inner = async (event, context) => {
    seen.push(context.awsRequestId, event.toFixed());
    return inner(event, context);
  };
  // @ts-expect-error a context must still be an object of its type
  void (() => inner(1, 'request-1'));
  expect(await logged(1, { awsRequestId: 'request-1' })).toEqual([
    1,
    { awsRequestId: 'request-1' },
  ]);
  expect(seen).toEqual(['request-1', '1']);
});
