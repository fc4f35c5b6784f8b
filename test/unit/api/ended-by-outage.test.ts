import { describe, expect, test } from 'vitest';
import { partitions } from '../../../lib/api/sharing.ts';
import { type Holdfast, HoldfastError } from '../../../lib/index.ts';
import { slots } from '../../../lib/naming/index.ts';
import { Stage } from '../../support/stage/stage.ts';
import { captureWarnings } from '../../support/stage/warnings.ts';

type Start = (
  holdfast: Holdfast,
  name: string,
  work: () => Promise<void>,
  options: object,
) => Promise<unknown>;

describe.each<[string, Start]>([
  ['lead', (h, name, work, options) => h.election(name).lead('here', work, options)],
  ['keep', (h, name, work, options) => slots(h, name, { size: 1 }).keep(work, options)],
  ['partitions', (h, name, work, options) => partitions(h, name, work, { count: 1, ...options })],
])('the function of %s', (_, start) => {
  test.each<[string, number, (error: unknown, stop: AbortController) => unknown]>([
    ["the table's error", 1, (error) => error],
    ['an error with that cause', 1, (cause) => new Error('no batch', { cause })],
    ['the timeout of a transaction', 1, () => new HoldfastError('transaction-timeout', 'too late')],
    ['an error of its own', 0, () => new Error('bad batch')],
    [
      'at a shutdown',
      0,
      (error, stop) => {
        stop.abort();
        return error;
      },
    ],
  ])('throws %s: the call passes it on, with %i warnings', async (name, count, convert) => {
    const warnings = captureWarnings();
    const stage = new Stage();
    const { holdfast, network } = stage.process('server');
    const stop = new AbortController();
    let thrown: unknown;
    const work = async () => {
      network.isolate();
      const reading = holdfast.lock('other').explain({ timeoutMs: 1_000 });
      thrown = await reading.catch((error) => convert(error, stop));
      network.heal();
      throw thrown;
    };
    const call = start(holdfast, name, work, { signal: stop.signal });
    expect(await stage.run(call).catch((error) => error)).toBe(thrown);
    expect(warnings).toEqual(Array(count).fill(expect.stringContaining('has ended for good')));
  });
});
