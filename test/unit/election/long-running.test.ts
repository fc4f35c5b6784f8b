import { expect, test } from 'vitest';
import { guarantee } from '../../mutation/control.ts';
import { Stage } from '../../support/stage/stage.ts';
import { declareLongRunningTests, REFUSED } from './long-running.ts';

declareLongRunningTests('lead');
declareLongRunningTests('observe');

test('lead counts timeoutMs across outages', async () => {
  const stage = new Stage();
  const [a] = await stage.processes('a');
  a.failing = REFUSED;
  const leading = a.holdfast.election('it').lead('me', () => {}, { timeoutMs: 45_000 });
  await expect(stage.run(leading, 47_000)).rejects.toMatchObject({ code: 'store-unavailable' });
});

guarantee(
  'lead ends in an outage with acquire-timeout only if one of its attempts has seen the leader',
  { without: { 'unanswered-campaign-never-ends': 'afterAnswer' } },
  async (library) => {
    const stage = new Stage(library);
    const [a, b] = await stage.processes('a', 'b');
    await stage.run(a.holdfast.election('it').campaign('a'));
    let code: unknown;
    const leading = b.holdfast.election('it').lead('b', () => {}, { timeoutMs: 45_000 });
    leading.catch((error) => (code = error.code));
    await stage.advance(2_000);
    b.failing = REFUSED;
    await stage.advance(45_000);
    return { afterAnswer: code === 'acquire-timeout' };
  },
);
