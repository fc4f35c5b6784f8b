/**
 * The recipes' time limits on Node's own timers, with a garbage collection while they wait. A
 * virtual timer keeps its signal alive, and so would hide a timeout that Node collects.
 */
import { getEventListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { VirtualTable } from '../../lib/testing/index.ts';
import { collectGarbage } from '../support/garbage.ts';
import { type Edit, findRecipe } from './load.ts';
import { QUIET } from './promise.ts';

const LIMIT_MS = 200;

/**
 * Returns what `start` ends with, or `'waiting'` if it goes on after its time limit. Timers fire in
 * order, so a busy machine changes no outcome.
 */
async function afterLimit(start: () => Promise<unknown>): Promise<unknown> {
  const ending = start().catch(String);
  await collectGarbage();
  return Promise.race([ending, sleep(LIMIT_MS + 50, 'waiting')]);
}

describe('a call that never gets an answer', () => {
  type Work = (signal: AbortSignal) => Promise<unknown>;
  const call: Work = (signal) =>
    new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
  const { signal } = new AbortController();
  type Limit = (signal: AbortSignal, timeoutMs: number, work: Work) => Promise<unknown>;
  const withTimeout = (edit?: Edit) => findRecipe<Limit>(['withTimeout'], edit)();

  test('ends within withTimeout, which leaves no listener on the hold', async () => {
    expect(await afterLimit(() => withTimeout()(signal, LIMIT_MS, call))).toMatch(/no answer/);
    expect(getEventListeners(signal, 'abort')).toEqual([]);
  });

  test.each([
    ['before', 'signal.throwIfAborted();'],
    ['during', "signal.addEventListener('abort', forward);"],
  ])('ends with a hold that is lost %s withTimeout', async (when, find) => {
    const lose = (edit?: Edit) => {
      const hold = new AbortController();
      if (when === 'before') hold.abort('lost');
      const ending = withTimeout(edit)(hold.signal, 1, call).catch(String);
      hold.abort('lost');
      return ending;
    };
    expect(await lose()).toBe('lost');
    expect(await lose({ find, replace: '' })).toMatch(/no answer/);
  });

  // Node 26.8 lets a signal of AbortSignal.any without a listener forget a collected source.
  test('sees the abort of withTimeout if it reads its signal only later', async () => {
    const poll: Work = async (either) => {
      await sleep(20);
      await collectGarbage();
      return either.reason;
    };
    expect(await withTimeout()(signal, 1, poll)).toEqual(new Error('no answer within 1 ms'));
  });
});

test("a rate limit's handler lets a request through when the table doesn't answer", async () => {
  const ask = (edit: Edit) => {
    // The virtual clock stands still, so no request gets a response.
    const { holdfast } = new VirtualTable().process('api');
    const recipe = findRecipe<(event: object) => Promise<unknown>>(['handler', 'perAddress'], edit);
    const handler = recipe({ holdfast, console: QUIET });
    return afterLimit(() => handler({ requestContext: { http: { sourceIp: 'client' } } }));
  };
  expect(await ask({ find: '1_500', replace: `${LIMIT_MS}` })).toEqual({ statusCode: 200 });
  const find = 'AbortSignal.timeout(1_500)';
  expect(await ask({ find, replace: 'new AbortController().signal' })).toBe('waiting');
});
