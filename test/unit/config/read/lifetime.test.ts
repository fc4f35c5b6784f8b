import { expect, test } from 'vitest';
import { config } from '../../../../lib/config/index.ts';
import { Stage } from '../../../support/stage/stage.ts';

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
