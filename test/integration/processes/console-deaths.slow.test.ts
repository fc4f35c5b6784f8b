/** What the console shows of processes that stop without a word. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Browser } from 'playwright-core';
import { beforeAll, describe, expect, it } from 'vitest';
import { runtimeOf } from '../../../lib/core/runtime/runtime.ts';
import { group } from '../../../lib/group/index.ts';
import { Holdfast } from '../../../lib/index.ts';
import { semaphore } from '../../../lib/locks/index.ts';
import { schedule } from '../../../lib/schedule/index.ts';
import { controlRow } from '../../../lib/schedule/versioned-row.ts';
import { partitions } from '../../../lib/sharing/index.ts';
import { inspect } from '../../../tools/admin/inspect.ts';
import { abandonSchedule } from '../../support/features/abandoned-schedule.ts';
import { allowWarning } from '../../support/stage/warnings.ts';
import { runWords } from '../../support/system/command-line.ts';
import { startBrowser } from './support/browser.ts';
import { openDialog, startScene } from './support/console-scene.ts';

const TIME_LIMIT_MS = 120_000;

let browser: Browser;
beforeAll(async () => {
  browser = await startBrowser();
  return () => browser.close();
});

const AFTER_A_LEASE = { timeout: 60_000 };

describe('the console after a death', { timeout: TIME_LIMIT_MS }, () => {
  it('says which server a follower has removed between two scans, until it is back', async () => {
    const { colleague, join, open } = await startScene(browser);
    const { holdfast: victim, breakLine } = await join('victim');
    const { id } = await group(victim, 'resizers').join({ address: '10.0.0.7', leaseMs: 5_000 });
    const leaver = await group(colleague, 'resizers').join({ id: 'r-2' });
    const page = await open('groups');
    await page.getByRole('heading', { name: 'resizers 2 members' }).waitFor();
    await page.route('**/look?*', (route) => route.abort());
    breakLine(() => 'cut');
    await leaver.leave();
    await group(colleague, 'resizers', { sweepMs: 1_000 }).follow();
    const readDead = async () => (await inspect(colleague)).groups[0]?.dead;
    // The follower's removal erases the member's details.
    await expect
      .poll(readDead, { ...AFTER_A_LEASE, interval: 500 })
      .toEqual([
        { id, label: 'victim', incarnation: expect.any(String), endsAt: expect.any(Number) },
      ]);
    await page.unrouteAll();
    await page.getByRole('heading', { name: 'resizers 0 members, 1 dead' }).waitFor();
    await page.getByRole('row', { name: /dead.*10\.0\.0\.7 victim/ }).waitFor();
    const changes = await open('changes');
    const death = `${id} is dead: its lease in group resizers is over (10.0.0.7, victim)`;
    await changes.getByText(death).waitFor();

    breakLine(undefined);
    await page.getByRole('row', { name: /active 10\.0\.0\.7/ }).waitFor(AFTER_A_LEASE);
    expect(await page.locator('tbody tr').count()).toBe(1);
    expect(await page.getByRole('heading', { level: 2 }).textContent()).toBe('resizers 1 member');
  });

  it('lists the partitions with their owners, also while they move', async () => {
    allowWarning('HOLDFAST_HOLD_LOST');
    allowWarning('HOLDFAST_STILL_RUNNING');
    const { colleague, join, open } = await startScene(browser);
    const { holdfast: victim, breakLine } = await join('victim');
    for (const worker of [colleague, victim])
      partitions(worker, 'tenants', () => {}, { count: 4, leaseMs: 6_000 }).catch(String);
    const page = await open('held/partitions/tenants');
    const rowsOf = (owner: string) =>
      page.getByRole('row', { name: new RegExp(`^partition#[0-3] ${owner}`) });
    const readShares = () => Promise.all(['colleague', 'victim'].map((who) => rowsOf(who).count()));
    await expect.poll(readShares, AFTER_A_LEASE).toEqual([2, 2]);
    await page.getByText('The set has 2 members.').waitFor();
    expect(await page.getByRole('main').textContent()).not.toMatch(/free|Value/);
    const lost = await rowsOf('victim').first().getByRole('link').textContent();

    // A scan between a takeover and its record can't tell why the holder is gone.
    await page.route('**/look?*', (route) => route.abort());
    breakLine(() => 'cut');
    const countRecords = async () => (await inspect(colleague)).endings.length;
    await expect.poll(countRecords, { ...AFTER_A_LEASE, interval: 500 }).toBe(3);
    await page.unrouteAll();
    await expect.poll(readShares, AFTER_A_LEASE).toEqual([4, 0]);
    await page.getByText(`victim lost partitions tenants ${lost}: its lease expired`).waitFor();
    await page.getByText('victim lost its place in partitions tenants: its lease').waitFor();
    await page.getByRole('cell', { name: `victim ${lost} token` }).waitFor();
  });

  it("marks a nightly run and a second holder, and removes the dead holder's hold", async () => {
    allowWarning('HOLDFAST_HOLD_LOST');
    allowWarning('HOLDFAST_STILL_RUNNING');
    const { colleague, join, open } = await startScene(browser);
    const { holdfast: victim, breakLine } = await join('victim');
    const options = { leaseMs: 5_000, onError: () => {} };
    await schedule(victim, 'nightly', '0 3 * * *', () => new Promise(() => {}), options).runNow();
    for (const worker of [colleague, victim])
      await semaphore(worker, 'api', { permits: 3 }).acquire({ leaseMs: 5_000 });
    const [jobs, page] = [await open('schedules'), await open()];
    await jobs.getByRole('row', { name: /^nightly.* running/ }).waitFor(AFTER_A_LEASE);
    breakLine(() => 'cut');

    await jobs.getByRole('row', { name: /^nightly.* died the process/ }).waitFor(AFTER_A_LEASE);
    expect(await jobs.getByRole('main').textContent()).toMatch(/died on victim, started \d/);
    await jobs.getByRole('link', { name: /^Schedules ?!/ }).waitFor();
    await page.getByRole('row', { name: /^api .*colleague and 1 more ?1 dead/ }).waitFor();
    await page.getByRole('link', { name: 'api' }).click();
    const dead = page.locator('li.dead');
    await dead.getByRole('button', { name: 'Release…' }).click();
    await page.getByRole('dialog').getByRole('button', { name: 'Release' }).click();
    await page.getByText('Removed the hold of victim, whose lease was over.').waitFor();
    await dead.waitFor({ state: 'detached' });
    const { holders } = await semaphore(colleague, 'api', { permits: 3 }).explain();
    expect(holders).toMatchObject([{ label: 'colleague' }]);
  });

  it('promises no session to a holder that died before it had one', async () => {
    allowWarning('HOLDFAST_HOLD_LOST');
    allowWarning('HOLDFAST_STILL_RUNNING');
    const { join, open } = await startScene(browser);
    const { holdfast: victim, breakLine } = await join('victim');
    await victim.lock('deploy').acquire({ leaseMs: 5_000 });
    breakLine(() => 'cut');
    const dead = (await open('held/lock/deploy')).locator('li.dead');
    await dead.waitFor(AFTER_A_LEASE);
    expect(await dead.textContent()).toContain('Sessionnone');
  });

  it('tells the current lease of a frozen holder, until that holder is gone', async () => {
    allowWarning('HOLDFAST_HOLD_LOST');
    allowWarning('HOLDFAST_STILL_RUNNING');
    const { colleague, join, open } = await startScene(browser);
    const { holdfast: victim, breakLine } = await join('victim');
    await victim.lock('deploy').acquire({ leaseMs: 12_000 });
    const page = await open('held/lock/deploy');
    const { confirm } = await openDialog(page, 'Release');
    await delay(13_000);
    breakLine(() => 'cut');
    await confirm();
    await page.getByText(/still held.* for [1-9]\d* s more.*immediately/).waitFor();
    await colleague.lock('deploy').acquire();
    await page.getByText('colleague has held it').waitFor();
    expect(await page.locator('body').textContent()).not.toMatch(/still held|immediately/);
  });

  it('shows a run and a waiter as dead, and their living twins as alive', async () => {
    allowWarning('HOLDFAST_HOLD_LOST');
    allowWarning('HOLDFAST_STILL_RUNNING');
    const { local, colleague, join, open } = await startScene(browser);
    const { holdfast: victim, breakLine } = await join('victim');
    const options = { onError: () => {} };
    const hang = () => new Promise(() => {});
    let runs = 0;
    schedule(victim, 'report', '* * * * * *', () => (++runs === 1 ? 'ok' : hang()), options);
    schedule(colleague, 'backup', '* * * * * *', hang, options);
    await colleague.lock('deploy').acquire();
    for (const waiter of [victim, (await join('patient')).holdfast])
      waiter.lock('deploy').acquire({ timeoutMs: TIME_LIMIT_MS }).catch(String);
    const [job, lock] = [await open('schedule/report'), await open('held/lock/deploy')];
    await job.getByRole('cell', { name: /^running/ }).waitFor();
    await job.getByRole('cell').getByText('ok', { exact: true }).waitFor();
    await lock.locator('ol.rail').getByText('victim').waitFor();
    breakLine(() => 'cut');

    await job.getByRole('cell', { name: /^died.*its lease is over/ }).waitFor(AFTER_A_LEASE);
    await job.getByText("The process of a run has died. Check the job's processes").waitFor();
    await lock.locator('ol.rail').getByText('dead').waitFor(AFTER_A_LEASE);
    expect(await lock.locator('ol.rail li').allTextContents()).toEqual(['patient', 'victim dead']);
    const openTable = async () =>
      new Holdfast({ table: 'coordination', clientConfig: local.clientConfig });
    const { stdout } = await runWords(['ls', 'schedule'], { open: openTable });
    expect(stdout).toMatch(
      /^running .* running +colleague +backup\ndied .* died +victim +report$/m,
    );
  });

  it("advises checking a late job's processes, and promises no run, while they are still listed", async () => {
    const { colleague, open } = await startScene(browser);
    await abandonSchedule(colleague, 'report');
    // A process that is killed doesn't remove its entry.
    const row = controlRow(runtimeOf(colleague), 'report');
    const poller = { rank: 0.5, arrival: 1, version: 0, until: Date.now() + 600_000 };
    await row.read();
    await row.amend((control) =>
      control.pollers.length > 0 ? undefined : { ...control, pollers: [poller] },
    );
    const page = await open('schedule/report');
    const advice = "Check the job's processes";
    await page
      .getByRole('definition')
      .filter({ hasText: `overdue A run is late. ${advice}` })
      .waitFor();
    const { dialog, confirm } = await openDialog(page, 'Run now');
    expect(await dialog.innerText()).toContain(advice);
    expect(await dialog.innerText()).not.toContain('30 seconds');
    await confirm();
    const notice = await page.getByText('Run requested.').innerText();
    expect(notice).toContain(advice);
    expect(notice).not.toContain('30 seconds');
    await page.getByRole('link', { name: 'Schedules' }).first().click();
    await page.getByText('a requested run is waiting').waitFor();
  });
});
