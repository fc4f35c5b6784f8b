/** Services that read once, and then use what they have read for a long time. */
import { expect, test } from 'vitest';
import { type Config, config } from '../../../lib/config/index.ts';
import { type Group, group } from '../../../lib/group/index.ts';
import type { Holdfast } from '../../../lib/index.ts';
import { Stage } from '../../support/stage/stage.ts';
import { captureWarnings } from '../../support/stage/warnings.ts';

const MINUTE = 60_000;

test.each<[string, number, (limits: Config<unknown>, holdfast: Holdfast) => Promise<unknown>]>([
  ['get()', 1, (limits) => limits.get()],
  ['valueFor()', 1, (limits) => limits.valueFor('user')],
  ['ready()', 0, (limits) => limits.ready()],
  ['watch()', 0, (limits) => limits.watch().next()],
  ['publish()', 0, (limits) => limits.publish(1)],
  ['stop()', 0, (limits) => limits.get().then(() => limits.stop())],
  ['close()', 0, (limits, holdfast) => limits.get().then(() => holdfast.close())],
])("a service's `current` long after %s causes %i warnings", async (name, count, start) => {
  const warnings = captureWarnings();
  const stage = new Stage();
  await stage.run(config(stage.process('admin').holdfast, name).publish(1));
  const { holdfast } = stage.process('service');
  const limits = config(holdfast, name, { pollMs: 5 * MINUTE });
  await stage.run(start(limits, holdfast));
  for (const expected of [0, count, count]) {
    await stage.advance(19 * MINUTE);
    expect(limits.current).toBe(1);
    expect(warnings).toEqual(Array(expected).fill(expect.stringContaining('call ready()')));
  }
});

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
