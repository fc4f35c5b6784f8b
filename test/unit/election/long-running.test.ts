import { expect, test } from 'vitest';
import { Stage } from '../../support/stage/stage.ts';
import { declareLongRunningTests, REFUSED } from './long-running.ts';

declareLongRunningTests('lead');
declareLongRunningTests('observe');

test('lead counts timeoutMs across outages', async () => {
  const stage = new Stage();
  const [a] = await stage.processes('a');
  a.failing = REFUSED;
  const leading = a.holdfast.election('it').lead('me', () => {}, { timeoutMs: 45_000 });
  await expect(stage.run(leading, 47_000)).rejects.toMatchObject({ code: 'acquire-timeout' });
});
