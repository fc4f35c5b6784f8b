/** The negative control of `behavior.test.ts`. */
import { expect, test } from 'vitest';
import { loaderOf, record } from '../../behavior/recorder.ts';
import { formatChanged } from '../../behavior/rows.ts';

test('the record would have stopped 1.0.0-rc.3, whose `using` made programs wait', async () => {
  const calls = /^using: leaves a call of 3 s$/;
  const before = await record(loaderOf('1.0.0-rc.2'), calls);
  expect(formatChanged(before, await record(loaderOf('1.0.0-rc.3'), calls))).toMatch(
    /- using: leaves a call of 3 s \| free .* 0\.1 s.*\n\+ .* 1\.1 s/,
  );
});
