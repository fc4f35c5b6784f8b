/** Services that read once, and then use what they have read for a long time. */
import { expect, test } from 'vitest';
import { type Group, group } from '../../../lib/group/index.ts';
import { Stage } from '../../support/stage/stage.ts';
import { captureWarnings } from '../../support/stage/warnings.ts';

const MINUTE = 60_000;

test.each<[string, number, (servers: Group) => Promise<unknown>]>([
  ['view()', 1, (servers) => servers.view()],
  ['the end of follow()', 1, async (servers) => (await servers.follow()).stop()],
  ['follow()', 0, (servers) => servers.follow()],
])('a balancer long after %s causes %i warnings', async (name, count, start) => {
  const warnings = captureWarnings();
  const stage = new Stage();
  await stage.run(group(stage.process('server').holdfast, name).join({ leaseMs: 10 * MINUTE }));
  const intervals = { pollMs: 5 * MINUTE, sweepMs: 10 * MINUTE };
  const servers = group(stage.process('client').holdfast, name, intervals);
  const balancer = servers.balancer();
  await stage.run(start(servers));
  for (const expected of [0, count, count]) {
    await stage.advance(19 * MINUTE);
    balancer.pick().done();
    expect(warnings).toEqual(Array(expected).fill(expect.stringContaining('call follow()')));
  }
});
