import { expect, test } from 'vitest';
import { z } from 'zod';
import { type ConfigInvalidError, config } from '../../../../lib/config/index.ts';
import { Configs } from '../../../support/features/configs.ts';
import { captureWarnings } from '../../../support/stage/warnings.ts';

test('an issue that lists thousands of names makes no long message', async () => {
  const warnings = captureWarnings();
  const { stage } = new Configs();
  const [a, b] = await stage.processes('a', 'b');
  const strict = config(a.holdfast, 'it', { schema: z.strictObject({}) });
  const document = Object.fromEntries(Array.from({ length: 5_000 }, (_, n) => [`k${n}`, n]));
  const errorOf = (call: Promise<unknown>) =>
    stage.run(call).catch((error: unknown) => error) as Promise<ConfigInvalidError>;

  const refusal = await errorOf(strict.publish(document as never));
  await stage.run(config(b.holdfast, 'it').publish(document));
  const missing = await errorOf(strict.get());

  const short = expect.stringMatching(/^.{0,200}Unrecognized keys.{0,4000}…$/);
  expect([refusal.message, missing.message, ...warnings]).toEqual([short, short, short]);
  expect(refusal.issues[0]?.message).toContain('k4999');
});
