import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { type Config, config } from '../../../../lib/config/index.ts';
import { Stage } from '../../../support/stage/stage.ts';
import { allowWarning } from '../../../support/stage/warnings.ts';

const schema = z.number();
const staged = (percent: number) => ({ rollout: { steps: [{ percent, forMs: 600_000 }] } });

/** Publishes versions 1 and 2, and starts a process that accepts only numbers. */
async function start() {
  const stage = new Stage();
  const [a, b] = await stage.processes('admin', 'web');
  const admin = config(a.holdfast, 'it');
  const web = config(b.holdfast, 'it', { schema, fallback: 0, report: true });
  for (const value of [1, 2]) await stage.run(admin.publish(value));
  await stage.run(web.ready());
  return { stage, admin, web, b };
}

type Change = (admin: Config<unknown>) => Promise<unknown>;
const publish: Change = (admin) => admin.publish(3);
const undo: Change = (admin) => admin.rollback({ to: 1 });
const redo: Change = (admin) => admin.rollback({ to: 2 });
const abort: Change = (admin) => admin.rollout.abort();

describe('converged() for version 2', () => {
  test.each<[string, string, readonly Change[]]>([
    ['converged', 'a later version', [publish]],
    ['converged', 'a version that the fleet rejects', [(admin) => admin.publish('three')]],
    ['converged', 'a rollback to it', [publish, redo]],
    ['converged', 'a rollback that was taken back', [undo, redo]],
    ['converged', 'an aborted rollback', [(admin) => admin.rollback(staged(100)), abort]],
    ['rejected', 'a rollback', [undo]],
    ['rejected', 'a version on top of a rollback', [undo, publish]],
    ['rejected', 'a deletion', [(admin) => admin.delete()]],
  ])('is %s after %s', async (outcome, _what, changes) => {
    allowWarning('HOLDFAST_CONFIG_REJECTED');
    const { stage, admin } = await start();
    for (const change of changes) await stage.run(change(admin));
    await stage.advance(6_000);
    expect(await stage.run(admin.converged({ version: 2 }))).toMatchObject({ outcome });
  });

  test('waits for a process that still runs an aborted version', async () => {
    const { stage, admin, b } = await start();
    await stage.run(admin.publish(3, staged(100)));
    await stage.advance(6_000);
    b.isCutOff = () => true;
    await stage.run(admin.rollout.abort());
    const result = await stage.run(admin.converged({ version: 2, timeoutMs: 0 }));
    expect(result).toMatchObject({ outcome: 'timeout', applied: 0, total: 1 });
  });
});

test('converged() leaves out a dead process although the fleet has gone on', async () => {
  const { stage, admin, b } = await start();
  await stage.advance(1_000);
  b.die();
  for (const value of [3, 4]) await stage.run(admin.publish(value));
  await stage.run(config(stage.process('next').holdfast, 'it', { report: true }).ready());
  const result = await stage.run(admin.converged({ version: 3, silentAfterMs: 2_000 }));
  expect(result).toMatchObject({ outcome: 'converged', total: 1, silent: [{ label: 'web' }] });
});

test("a conflict's advice succeeds although the schema rejects the newest version", async () => {
  allowWarning('HOLDFAST_CONFIG_REJECTED');
  const { stage, admin, web } = await start();
  await stage.run(admin.publish('three'));
  const { version, newestVersion } = await stage.run(web.get({ maxAgeMs: 0 }));
  expect([version, newestVersion]).toEqual([2, 3]);
  const refused = stage.run(web.publish(4, { expectedVersion: version }));
  await expect(refused).rejects.toThrow('get({ maxAgeMs: 0 }) and expect its `newestVersion`');
  const repaired = await stage.run(web.publish(4, { expectedVersion: newestVersion }));
  expect(repaired).toEqual({ version: 4 });
});

describe('an edit of a value that is older than the newest version', () => {
  async function edit(expected: 'version' | 'newestVersion') {
    const { stage, admin, web } = await start();
    await stage.run(admin.publish('unseen'));
    const reading = await stage.run(web.get({ maxAgeMs: 0 }));
    const saved = web.publish(reading.value + 10, { expectedVersion: reading[expected] });
    const outcome = await stage.run(saved).catch((error) => error.message);
    return { outcome, stored: (await stage.run(admin.get({ maxAgeMs: 0 }))).value };
  }

  test("loses no write by the conflict's advice", async () => {
    allowWarning('HOLDFAST_CONFIG_REJECTED');
    expect(await edit('version')).toEqual({
      outcome: expect.stringContaining('its `version` to save an edit'),
      stored: 'unseen',
    });
  });

  test('negative control: overwrites the unseen version if it expects newestVersion', async () => {
    allowWarning('HOLDFAST_CONFIG_REJECTED');
    expect(await edit('newestVersion')).toEqual({ outcome: { version: 4 }, stored: 12 });
  });
});
