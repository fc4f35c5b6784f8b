import { beforeEach, describe, expect, test } from 'vitest';
import type { GetOptions } from '../../../../lib/config/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import type { Library } from '../../../mutation/load.ts';
import * as surface from '../../../mutation/surface.ts';
import { allowWarning } from '../../../support/stage/warnings.ts';

const THROTTLED = { kind: 'reject', reason: 'throttled' } as const;
const FALLBACK = { fallback: { renderer: 'none' } };

/** A function that opens and reads a published document in each invocation. */
async function deploy(
  timeoutMs: number,
  options: Partial<typeof FALLBACK>,
  library: Library = surface,
) {
  const table = new library.VirtualTable();
  const { clock } = table;
  const operator = library.config(table.process('operator').holdfast, 'flags');
  const publish = (renderer: string) => clock.run(operator.publish({ renderer }));
  await publish('v1');
  const api = table.function(
    'api',
    ({ holdfast }) =>
      holdfast.handler(
        async (given: GetOptions, context: { getRemainingTimeInMillis(): number }) => {
          const { version } = await library.config(holdfast, 'flags', options).get(given);
          return { version, waitedMs: timeoutMs - context.getRemainingTimeInMillis() };
        },
      ),
    { timeoutMs },
  );
  const throttleFor = (ms: number) => {
    const untilMs = clock.monotonicMs() + ms;
    api.network.onEvery(THROTTLED, () => clock.monotonicMs() < untilMs);
  };
  const read = (given: GetOptions = {}) => clock.run(api.invoke(given));
  return { clock, network: api.network, publish, throttleFor, read };
}

describe('in Lambda, a first read', () => {
  beforeEach(() => allowWarning('HOLDFAST_CONFIG_FALLBACK'));

  guarantee(
    'with a fallback leaves the handler two thirds of its time',
    { without: 'config-fallback-at-the-deadline' },
    async (library) => {
      const { throttleFor, read } = await deploy(29_000, FALLBACK, library);
      throttleFor(Infinity);
      return (await read()).waitedMs < 29_000 / 3;
    },
  );

  test.each([
    [3_000, 2_100],
    [6_000, 3_000],
    [300_000, 10_000],
  ])('with a fallback takes a function of %i ms at most %i ms', async (timeoutMs, mostMs) => {
    for (const fault of [
      THROTTLED,
      { ...THROTTLED, reason: 'unavailable' },
      { kind: 'drop' },
    ] as const) {
      const { network, read } = await deploy(timeoutMs, FALLBACK);
      network.onEvery(fault);
      const { version, waitedMs } = await read();
      expect(version).toBe(0);
      expect(waitedMs).toBeLessThanOrEqual(mostMs);
    }
  });

  guarantee(
    'gets the document after one lost request, although a third of its time has passed',
    { without: 'config-fallback-after-one-fault' },
    async (library) => {
      const { network, read } = await deploy(3_000, FALLBACK, library);
      network.onNext({ kind: 'lose-answer' });
      return (await read()).version === 1;
    },
  );

  test.each([
    ['without a fallback', {}, {}],
    ['with a timeoutMs', FALLBACK, { timeoutMs: 25_000 }],
  ])('%s sits out throttling', async (_, options, given) => {
    const { throttleFor, read } = await deploy(29_000, options);
    throttleFor(15_000);
    expect((await read(given)).version).toBe(1);
  });

  test("of a new version that can't be loaded goes on with the process's old one", async () => {
    const { clock, network, publish, read } = await deploy(29_000, {});
    await read();
    await publish('v2');
    await clock.advance(60_000);
    let requests = 0;
    network.onEvery(THROTTLED, () => ++requests > 1);
    const { version, waitedMs } = await read();
    expect(version).toBe(1);
    expect(waitedMs).toBeLessThan(29_000 / 3);
  });
});
