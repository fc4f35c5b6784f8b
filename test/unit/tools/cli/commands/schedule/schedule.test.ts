import { expect, test } from 'vitest';
import { runtimeOf } from '../../../../../../lib/core/runtime/runtime.ts';
import { localHoldfast } from '../../../../../../lib/local/index.ts';
import { onSchedule } from '../../../../../../lib/schedule/adapters.ts';
import { DELETED_CRON, putRevision } from '../../../../../../lib/schedule/rows.ts';
import { controlRow } from '../../../../../../lib/schedule/versioned-row.ts';
import { OverviewBuilder } from '../../../../../../tools/admin/scan/overview-builder.ts';
import { list } from '../../../../../../tools/cli/commands/inspect/list.ts';
import {
  check,
  control,
  remove,
  show,
} from '../../../../../../tools/cli/commands/schedule/schedule.ts';
import { abandonSchedule } from '../../../../../support/features/abandoned-schedule.ts';
import { Stage } from '../../../../../support/stage/stage.ts';
import { allowWarning } from '../../../../../support/stage/warnings.ts';
import { contextOf } from '../../../../../support/system/command-line.ts';
import { Fleet, HOUR_MS, pass } from '../../../../core/job/fleet.ts';

test('an operator finds a failing job, pauses it, runs it once and resumes it', async () => {
  allowWarning(/disk.+ full/);
  const fleet = new Fleet('0 * * * *');
  const { stage } = fleet;
  fleet.start('web', () => {
    if (fleet.runs.length === 1) throw new Error('disk\u001b full');
  });
  const { holdfast } = stage.process('ada');
  await pass(fleet, HOUR_MS);
  expect(await stage.run(check(contextOf(holdfast), ['it']))).toMatchObject({
    exitCode: 1,
    text: 'it: failing. Last error: "disk\\u001b full"',
  });

  await stage.run(control(contextOf(holdfast), 'it', 'pause', 'new disk'));
  await pass(fleet, HOUR_MS);
  expect(await stage.run(check(contextOf(holdfast), ['it']))).toMatchObject({ exitCode: 0 });
  await stage.run(control(contextOf(holdfast), 'it', 'run'));
  await pass(fleet, 32_000);
  expect(fleet.runs).toHaveLength(2);
  const { text } = await stage.run(show(holdfast, 'it'));
  expect(text).toMatch(/Paused .* by ada: new disk\nLast error .* by web: "disk/);
  expect(text).toMatch(/succeeded .* web +ada /);

  await stage.run(control(contextOf(holdfast), 'it', 'resume'));
  expect(await stage.run(check(contextOf(holdfast), ['it']))).toMatchObject({
    exitCode: 0,
    text: 'it: ok.',
  });
  await expect(stage.run(check(contextOf(holdfast), ['typo']))).rejects.toMatchObject({
    code: 'schedule-missing',
  });
});

test('a job without a process is overdue, and an unknown one is not healthy', async () => {
  await using holdfast = await localHoldfast();
  expect(await check(contextOf(holdfast), [])).toMatchObject({ exitCode: 3 });
  await abandonSchedule(holdfast, 'report');
  expect((await list(contextOf(holdfast), 'schedules')).text).toMatch(
    /\noverdue +0 \* \* \* \* +Europe\/Berlin .* ago .* report$/,
  );
  expect(await check(contextOf(holdfast), [])).toMatchObject({
    exitCode: 1,
    data: [{ overdue: true }],
  });
  expect(await check(contextOf(holdfast), [], 48 * HOUR_MS)).toMatchObject({ exitCode: 0 });
  expect((await control(contextOf(holdfast), 'report', 'run')).text).toContain(
    'No process has this',
  );

  // 1.0.0-rc.1 writes only this row.
  const { client } = runtimeOf(holdfast);
  const address = client.addressOf({ kind: 'schedule', name: 'old', part: 'schedule' });
  const row = { revision: 0, upTo: 0, runs: [] };
  await client.write(putRevision(address, row), () => undefined);
  expect(await check(contextOf(holdfast), ['old'])).toMatchObject({ exitCode: 3 });
  expect((await control(contextOf(holdfast), 'old', 'pause')).text).toMatch(/without effect/);
});

test('the check of an overdue job names a requested run, whose next due time is still to come', async () => {
  const fleet = new Fleet('0 3 * * *');
  const { stage } = fleet;
  const { process } = fleet.start('web');
  await pass(fleet, 10_000);
  await stage.run(process.holdfast.close());
  const context = contextOf(stage.process('ada').holdfast);
  await stage.run(control(context, 'it', 'run'));
  await pass(fleet, 90_000);
  expect((await stage.run(check(context, ['it']))).text).toMatch(
    /^it: overdue. Next scheduled run: \S+T03:00:00.000Z. The run requested at \S+T17:4\S+ has yet to start./,
  );
});

test('a function that is no longer invoked passes the check, which says why', async () => {
  const stage = new Stage();
  const handler = onSchedule(stage.process('function', { mode: 'lambda' }).holdfast, () => {});
  const event = { schedule: 'nightly', time: '2026-01-05T03:00:00Z' };
  await stage.run(handler(event, { getRemainingTimeInMillis: () => 30_000 }));
  await stage.clock.advance(48 * HOUR_MS);
  expect(
    await stage.run(check(contextOf(stage.process('ada').holdfast), ['nightly'])),
  ).toMatchObject({
    exitCode: 0,
    text: expect.stringMatching(/nightly: ok. Last started at \S+ Missed runs aren't seen/),
  });
});

test('an operator deletes an overdue job as the check suggests, and no list has it', async () => {
  await using holdfast = await localHoldfast();
  await abandonSchedule(holdfast, 'report');
  expect((await check(contextOf(holdfast), [])).text).toContain(
    'use `holdfast schedule delete report`',
  );
  await control(contextOf(holdfast), 'report', 'pause');
  expect((await check(contextOf(holdfast), [])).text).not.toContain('delete');
  await expect(remove(contextOf(holdfast), 'report')).rejects.toThrow(
    /return paused. There is no terminal/,
  );
  expect(await remove(contextOf(holdfast), 'report', { yes: true })).toMatchObject({
    data: true,
    exitCode: 0,
    text: expect.stringContaining('Deleted. It would return paused'),
  });
  expect((await list(contextOf(holdfast), 'schedules')).data).toEqual([]);
  await expect(remove(contextOf(holdfast), 'report', { yes: true })).rejects.toThrow(
    /deleted at.*paused/,
  );
  await expect(remove(contextOf(holdfast), 'typo', { yes: true })).rejects.toThrow(
    /no process has started/,
  );

  const event = { schedule: 'arn:aws:scheduler:::schedule/default/report', time: 'noon' };
  await onSchedule(holdfast, () => {})(event, { getRemainingTimeInMillis: () => 30_000 });
  expect(await remove(contextOf(holdfast), 'report', { yes: true })).toMatchObject({
    exitCode: 1,
    text: expect.stringContaining(`holdfast schedule delete ${event.schedule}`),
  });
  expect(await remove(contextOf(holdfast), event.schedule, { yes: true })).toMatchObject({
    text: 'Deleted.',
  });
  expect((await list(contextOf(holdfast), 'schedules')).data).toEqual([]);
});

test('a deletion that has not finished does not look healthy', async () => {
  await using holdfast = await localHoldfast();
  await abandonSchedule(holdfast, 'report');
  const row = controlRow(runtimeOf(holdfast), 'report');
  await row.read();
  await row.amend(({ definition, ...rest }) => ({
    ...rest,
    definition: definition && { ...definition, cron: DELETED_CRON, since: Date.now() },
  }));
  expect(await check(contextOf(holdfast), [])).toMatchObject({
    exitCode: 3,
    text: expect.stringContaining('Its deletion has not finished'),
  });
});

test('the dead holder of an abandoned run is in no list after the deletion', async () => {
  const fleet = new Fleet('0 * * * *', {}, HOUR_MS);
  const { stage } = fleet;
  const { process } = fleet.start('web');
  await pass(fleet, HOUR_MS / 2);
  process.die();
  await pass(fleet, HOUR_MS);
  const held = () => {
    const now = stage.clock.wallMs();
    return new OverviewBuilder().add(stage.tables.itemsOf('memory'), now).build(now).held;
  };
  expect(held()).toMatchObject([{ kind: 'schedule', name: 'it' }]);
  await stage.run(
    remove(contextOf(stage.process('ada').holdfast), 'it', { yes: true, abandon: true }),
  );
  expect(held()).toEqual([]);
});
