import { describe, expect, test } from 'vitest';
import { config } from '../../../../lib/config/index.ts';
import { Stage } from '../../../support/stage/stage.ts';
import { captureWarnings } from '../../../support/stage/warnings.ts';

const MINUTE = 60_000;

describe('`current` of a document that was never read', () => {
  test('warns once, also with a new object for each tenant and request', async () => {
    const stage = new Stage();
    const warnings = captureWarnings();
    const a = stage.process('a');
    for (let request = 0; request < 60; request += 1) {
      expect(config(a.holdfast, `plan/${request % 20}`, { fallback: 1 }).current).toBe(1);
      await stage.advance(10_000);
    }
    expect(warnings).toEqual([expect.stringMatching(/'plan\/0'.*await ready\(\)/)]);
    expect(a.sent).toEqual([]);
  });

  test.each(['ready', 'get', 'publish', 'close'] as const)(
    'is quiet if %s follows',
    async (next) => {
      const stage = new Stage();
      const warnings = captureWarnings();
      const { holdfast } = stage.process('a');
      const limits = config(holdfast, 'limits', { fallback: 1 });
      expect(limits.current).toBe(1);
      await stage.advance(20_000);
      const calls = {
        ready: () => limits.ready(),
        get: () => limits.get(),
        publish: () => limits.publish(2),
        close: () => holdfast.close(),
      };
      await stage.run<unknown>(calls[next]());
      await stage.advance(5 * MINUTE);
      expect(warnings).toEqual([]);
    },
  );
});

test('a document that every request reads keeps its value among thousands of others', async () => {
  const stage = new Stage();
  const a = stage.process('a');
  const flags = () => config(a.holdfast, 'flags', { fallback: 'off' });
  await stage.run(flags().publish('on'));
  await stage.run(flags().get());
  for (let tenant = 0; tenant < 2_500; tenant += 1) {
    flags();
    config(a.holdfast, `plan/${tenant}`);
  }
  a.isCutOff = () => true;
  expect(await stage.run(flags().get({ maxAgeMs: 0 }))).toMatchObject({ value: 'on', stale: true });
});
