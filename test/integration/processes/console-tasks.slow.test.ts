import { EventEmitter, once } from 'node:events';
import { DynamoDBClient, type ScanInput } from '@aws-sdk/client-dynamodb';
import type { Browser, Page } from 'playwright-core';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { config } from '../../../lib/config/index.ts';
import { group } from '../../../lib/group/index.ts';
import { Holdfast } from '../../../lib/index.ts';
import { respondOnce } from '../../../lib/integrations/http/index.ts';
import { type LocalTable, startLocalTable } from '../../../lib/local/index.ts';
import { claims, exportHold } from '../../../lib/locks/index.ts';
import { names } from '../../../lib/naming/index.ts';
import { onceControl, once as runOnce } from '../../../lib/once/index.ts';
import { rateLimit } from '../../../lib/rate-limit/index.ts';
import { onSchedule, schedule, scheduleControl } from '../../../lib/schedule/index.ts';
import { transactions } from '../../../lib/transaction/index.ts';
import { setTarget } from '../../../tools/admin/format/shell-command.ts';
import { startConsole } from '../../../tools/console/console.ts';
import { abandonSchedule } from '../../support/features/abandoned-schedule.ts';
import { allowWarning } from '../../support/stage/warnings.ts';
import { startLargeTable } from '../../support/tables/large-table.ts';
import { barriersOf, openConsole, startBrowser } from './support/browser.ts';

const TIME_LIMIT_MS = 120_000;
const PHONE = { width: 360, height: 740 };
const PLACE = { table: 'coordination-production', namespace: 'photo-pipeline' };

let browser: Browser;
let local: LocalTable;
let operator: Holdfast;
let url: string;

beforeAll(async () => {
  browser = await startBrowser();
  local = await startLocalTable();
  operator = new Holdfast({ ...PLACE, label: 'ada@laptop/1', clientConfig: local.clientConfig });
  await operator.createTable();
  const server = await startConsole(operator, { write: true });
  url = server.url;
  return async () => {
    for (const each of [browser, server, operator]) await each.close();
    await local.stop();
  };
});

/** Creates an instance that looks like a separate process, for the rest of the test. */
function join(label: string): Holdfast {
  const holdfast = new Holdfast({
    ...PLACE,
    label,
    clientConfig: local.clientConfig,
    closeTimeoutMs: 0,
  });
  onTestFinished(async () => void (await holdfast.close()));
  return holdfast;
}

/** Clicks a link. If there is a `next`, the first link is one of the navigation. */
async function follow(page: Page, name: string, next?: string): Promise<void> {
  await page.getByRole('link', { name }).first().click();
  if (next === undefined) return;
  // The previous view can still be there, and have a link of the same name.
  await page.locator('nav [aria-current]', { hasText: name }).waitFor();
  await follow(page, next);
}

/** Clicks a button, and the one that confirms it. */
async function confirm(page: Page, name: string): Promise<void> {
  await page.getByRole('button', { name }).click();
  await page.getByRole('dialog').getByRole('button', { name }).click();
}

describe('editing in the console', { timeout: TIME_LIMIT_MS }, () => {
  async function edit(name: string): Promise<Page> {
    const page = await openConsole(browser, url);
    await follow(page, 'Documents', name);
    await page.getByRole('button', { name: 'Edit' }).click();
    return page;
  }

  it('warns before a rollback that changes nothing', async () => {
    for (const uploads of [20, 0, 0]) await config(operator, 'repeated').publish({ uploads });
    const page = await openConsole(browser, url);
    await follow(page, 'Documents', 'repeated');
    await page.locator('.version summary').nth(1).click();
    await page.getByRole('button', { name: 'Roll back' }).click();
    const warning = await page.getByRole('dialog').getByRole('alert').textContent();
    expect(warning).toContain('The last version that differs is 1.');
  });

  /** Publishes 25 versions, and expands the oldest one that the page lists. */
  async function expandOldest(name: string, options: { readonly versions?: number } = {}) {
    const document = config(operator, name, options);
    for (let uploads = 1; uploads <= 25; uploads += 1)
      await document.publish({ uploads, zone: 'a' });
    const kept = async () => (await document.history({ limit: 100 })).length;
    await expect.poll(kept).toBeLessThanOrEqual(Math.min(25, (options.versions ?? 25) + 9));
    const page = await openConsole(browser, url);
    await follow(page, 'Documents', name);
    const oldest = page.locator('.version').last();
    await oldest.locator('summary').click();
    return oldest;
  }

  it('compares the oldest listed version with the one before, which is not listed', async () => {
    const oldest = await expandOldest('long-history');
    const cells = oldest.locator('.differences tbody tr > *');
    await cells.first().waitFor();
    expect(await cells.allTextContents()).toEqual(['uploads', '5', '6']);
    expect(await oldest.getByLabel('Compare with').inputValue()).toBe('5');
    await oldest.getByLabel('Compare with').selectOption('25');
    await expect.poll(() => cells.allTextContents()).toEqual(['uploads', '25', '6']);
  });

  it('compares the first version with nothing, also after another choice', async () => {
    for (const uploads of [1, 2]) await config(operator, 'two-versions').publish({ uploads });
    const page = await openConsole(browser, url);
    await follow(page, 'Documents', 'two-versions');
    const first = page.locator('.version').last();
    await first.locator('summary').click();
    const choice = first.getByLabel('Compare with');
    expect(await choice.inputValue()).toBe('0');
    await choice.selectOption('2');
    expect(await choice.selectOption({ label: 'no version' })).toEqual(['0']);
  });

  it('says so if the version before the oldest is no longer stored', async () => {
    const oldest = await expandOldest('short-history', { versions: 10 });
    await oldest.getByText('is no longer stored').waitFor();
    expect(await oldest.locator('.differences').count()).toBe(0);
    expect(await oldest.textContent()).toContain('zone');
  });

  it('advises steps that lead to the wanted version when a rollout refuses a rollback', async () => {
    const document = config(operator, 'detour');
    for (const value of ['good', 'bad']) await document.publish(value);
    await document.publish('fixed', { rollout: { steps: [{ percent: 50, forMs: 3_600_000 }] } });
    const page = await openConsole(browser, url);
    await follow(page, 'Documents', 'detour');
    await page.locator('.version summary').last().click();
    await confirm(page, 'Roll back');
    const dialog = page.getByRole('dialog');
    await dialog
      .getByText('abort the rollout of version 3, and then roll back to version 1')
      .waitFor();
    await dialog.getByRole('button', { name: 'Cancel' }).click();
    await confirm(page, 'Abort');
    await dialog.waitFor({ state: 'hidden' });
    await confirm(page, 'Roll back');
    await page.getByText('Rolled back to version 1').waitFor();
    expect((await document.get({ maxAgeMs: 0 })).value).toBe('good');
  });

  it('keeps a draft across links, and asks before the page is closed', async () => {
    await config(operator, 'drafted').publish({ a: 1 });
    const page = await edit('drafted');
    await page.getByLabel('The document as').fill('{ "a": 2 }');
    await follow(page, 'Leaders', 'Documents');
    await page.getByText('draft', { exact: true }).waitFor();
    await follow(page, 'drafted');
    expect(await page.getByLabel('The document as').inputValue()).toBe('{ "a": 2 }');
    const mayClose = "dispatchEvent(new Event('beforeunload', { cancelable: true }))";
    expect(await page.evaluate(mayClose)).toBe(false);
    await confirm(page, 'Publish');
    await page.getByText('Published version 2').waitFor();
    expect(await page.evaluate(mayClose)).toBe(true);
  });

  it.each([0, 1])(
    'publishes after aborted rollouts that leave version %i in effect',
    async (kept) => {
      const document = config(operator, `aborted-${kept}`);
      if (kept === 1) await document.publish('kept');
      // With a version in effect, more of them than the page usually lists.
      const aborts = kept === 1 ? 21 : 1;
      for (let count = 0; count < aborts; count += 1) {
        await document.publish('bad', { rollout: { steps: [{ percent: 1, forMs: 600_000 }] } });
        await document.rollout.abort();
      }
      const page = await edit(document.name);
      await page.getByLabel('The document as').fill('"good"');
      await confirm(page, 'Publish');
      await page.getByText('Published version').waitFor();
      expect(await document.get({ maxAgeMs: 0 })).toMatchObject({ value: 'good' });
    },
  );

  it('refuses a doubtful value that changes the stored type', async () => {
    await config(operator, 'doubtful').publish({ payouts: false });
    const page = await edit('doubtful');
    await page.getByLabel('Format').selectOption('yaml');
    await page.getByLabel('The document as').fill('payouts: off');
    await page.getByText('The stored value is a boolean').waitFor();
    expect(await page.getByRole('button', { name: 'Publish' }).isDisabled()).toBe(true);
  });

  it('reads a file as the command line does', async () => {
    const document = config(operator, 'loaded');
    await document.publish({});
    const page = await edit('loaded');
    const load = async (name: string, buffer: Buffer, shown: string) => {
      const chooser = page.waitForEvent('filechooser');
      await page.getByRole('button', { name: 'Load file' }).click();
      await (await chooser).setFiles({ name, buffer, mimeType: 'text/plain' });
      await page.getByText(shown).waitFor();
    };
    await load('a.json', Buffer.from('"ü"', 'latin1'), 'a.json is not valid UTF-8 or UTF-16');
    await load('a.json', Buffer.from('[1234567890123456789]'), 'would become');
    expect(await page.getByRole('button', { name: 'Publish' }).isDisabled()).toBe(true);
    await load('a.yml', Buffer.from('\uFEFFa: 1\r\na: ü', 'utf16le'), 'line 2, key a: duplicate');
    expect(await barriersOf(page)).toEqual([]);
    await confirm(page, 'Publish');
    await page.getByText('Published version 2').waitFor();
    expect((await document.history())[0]).toMatchObject({ value: { a: 'ü' }, by: 'ada@laptop/1' });
  });
});

describe('incidents in the console', { timeout: TIME_LIMIT_MS }, () => {
  it('explains an overdue job, and pauses, runs and resumes it', async () => {
    await abandonSchedule(operator, 'report');
    const page = await openConsole(browser, url);
    await follow(page, 'Schedules');
    await page.getByRole('row', { name: /report.*Europe.Berlin.*overdue/ }).waitFor();
    // The narrowest window that shows the run bars.
    await page.setViewportSize({ width: 840, height: 600 });
    const overflowing = `[...document.querySelectorAll('td')]
      .filter((cell) => cell.scrollWidth > cell.clientWidth).length`;
    expect(await page.evaluate(overflowing)).toBe(0);
    await follow(page, 'report');
    await page.getByText('No process has this schedule').waitFor();

    await page.getByRole('button', { name: 'Pause' }).click();
    await page.getByLabel('Note').fill('new disk');
    await page.getByRole('dialog').getByRole('button', { name: 'Pause' }).click();
    await page
      .getByRole('definition')
      .filter({ hasText: /new disk.*ada@laptop/ })
      .waitFor();
    await confirm(page, 'Run now');
    await page.getByText('Run requested').waitFor();
    let runs = 0;
    schedule(join('web-2/9'), 'report', '0 0 29 2 *', () => {
      runs += 1;
      throw new Error('disk full');
    });
    await page.getByRole('row', { name: /requested by ada@laptop.*disk full/ }).waitFor();
    await confirm(page, 'Resume');
    await page.getByText('failing', { exact: true }).waitFor();
    expect(runs).toBe(1);
    await page.getByText(/^npx holdfast schedule retry report --due \S+Z/).waitFor();
    expect(await barriersOf(page)).toEqual([]);
  });

  it('deletes a job once no process has it, and gives up its run only if asked', async () => {
    await using web = new Holdfast({
      ...PLACE,
      label: 'web-3/4',
      clientConfig: local.clientConfig,
    });
    await new Promise((started) => {
      schedule(web, 'export', '* * * * * *', async (hold) => {
        started(true);
        await new Promise((stop) => hold.signal.addEventListener('abort', stop));
        hold.signal.throwIfAborted();
      });
    });
    await scheduleControl(operator, 'export').pause();
    await using readOnly = await startConsole(operator);
    const reader = await openConsole(browser, readOnly.url);
    await follow(reader, 'Schedules', 'export');
    await reader.getByText('Delete', { exact: true }).click();
    await reader.getByText(/npx holdfast schedule delete .*export/).waitFor();
    await reader.close();

    const page = await openConsole(browser, url);
    await follow(page, 'Schedules', 'export');
    const dialog = page.getByRole('dialog');
    await confirm(page, 'Delete');
    await dialog.getByText('It would return paused').waitFor();
    await dialog.getByText('a process still has it').waitFor();
    await web.close();
    await dialog.getByRole('button', { name: 'Delete' }).click();
    await dialog.getByText('has not ended in web-3/4').waitFor();
    expect(await barriersOf(page)).toEqual([]);
    await dialog.getByLabel('Abandon the runs').check();
    await dialog.getByRole('button', { name: 'Delete' }).click();
    await page.getByText('Deleted. It would return paused').waitFor();
    await page.getByText(/was deleted at \S+ by ada@laptop.1. It would return paused/).waitFor();
    expect(await page.getByRole('main').getByRole('button').count()).toBe(0);
    expect(await page.getByRole('alert').count()).toBe(0);
    await page.reload();
    await page.getByRole('status').getByText('was deleted at').waitFor();
    await page.goto(page.url().replace('export', 'exprot'));
    await page.getByRole('alert').getByText('no process has started it').waitFor();
    await follow(page, 'Schedules');
    await page.getByRole('main').getByRole('link', { name: 'export' }).waitFor({ state: 'hidden' });
  });

  it('shows a waiting retry, marks it once it has run, and can abandon one', async () => {
    await abandonSchedule(operator, 'payouts');
    const control = scheduleControl(operator, 'payouts');
    const dueAt = (await control.pause()).runs.at(-1)?.dueAt ?? 0;
    await control.retry(dueAt, { again: true, by: '<b>grace</b>' });
    const page = await openConsole(browser, url);
    await follow(page, 'Schedules');
    await page.getByRole('row', { name: /payouts.*a retry is waiting/ }).waitFor();
    await follow(page, 'payouts');
    await page.getByText(/Repeats the run that was due .* once the job is resumed/).waitFor();
    expect(await barriersOf(page)).toEqual([]);

    await control.resume();
    const running = schedule(join('web-4/2'), 'payouts', '0 0 29 2 *', () => {});
    await page.getByRole('row', { name: /by <b>grace<.b>.*retry.*succeeded.*web-4/ }).waitFor();
    expect(await page.getByText('Waiting retry', { exact: true }).count()).toBe(0);
    expect(await barriersOf(page)).toEqual([]);

    await running.stop();
    await control.retry(dueAt, { again: true });
    await page.getByText('Waiting retry', { exact: true }).waitFor();
    await confirm(page, 'Delete');
    const dialog = page.getByRole('dialog');
    await dialog.getByText('waits for the retry requested by').waitFor();
    await dialog.getByLabel('and the waiting retry').check();
    await dialog.getByRole('button', { name: 'Delete' }).click();
    await page.getByText(/was deleted at/).waitFor();
  });

  it("ends the hold of a holder that can't be told only at once", async () => {
    await exportHold(await join('ci-8/4711').lock('lent').acquire(), { leaseMs: 600_000 });
    const page = await openConsole(browser, url);
    await follow(page, 'lent');
    await page.getByRole('button', { name: 'Release…' }).click();
    const dialog = page.getByRole('dialog');
    await dialog.getByText("can't be told to stop").waitFor();
    await dialog.getByRole('button', { name: 'Release' }).click();
    await dialog.getByText('check “End it immediately”').waitFor();
    expect(await operator.lock('lent').isHeld()).toBe(true);
    await page.getByLabel('End it immediately').check();
    await dialog.getByRole('button', { name: 'Release' }).click();
    await page.getByText('No process holds it').waitFor();
  });

  it('ends a hold gently or at once, and shows who lost it', async () => {
    const { token } = await join('ci-7/4711').lock('stuck').acquire({ leaseMs: 600_000 });
    const page = await openConsole(browser, url);
    await follow(page, 'stuck');
    await confirm(page, 'Release');
    await page.getByText('ending', { exact: true }).waitFor();
    await page
      .getByRole('status')
      .getByText(/still held.* min more.*immediately/)
      .waitFor();
    await page.getByRole('button', { name: 'Release…' }).click();
    await page.getByLabel('End it immediately').check();
    await page.getByRole('dialog').getByRole('button', { name: 'Release' }).click();
    await page.getByText('No process holds it').waitFor();
    const name = `ci-7/4711 token ${token} ended by an operator by ada@laptop/1`;
    await page.getByRole('row', { name }).waitFor();
    await follow(page, 'Lost holds');
    await page.getByRole('row', { name: `stuck lock ${name}` }).waitFor();
    expect(await barriersOf(page)).toEqual([]);
  });
});

describe('questions about functions, on a phone', { timeout: TIME_LIMIT_MS }, () => {
  const MARKUP = `<img src=x onerror=alert(1)>'/#%${'W'.repeat(60)}`;
  const HOSTILE = `${MARKUP}\u202e\n`;
  const SHOWN = `"${MARKUP}\\u202e\\n"`;

  async function openPhone(view: string, address = url): Promise<Page> {
    const page = await openConsole(browser, address);
    await page.setViewportSize(PHONE);
    await follow(page, view);
    return page;
  }

  async function lookUp(page: Page, fields: Readonly<Record<string, string>>): Promise<void> {
    for (const [label, text] of Object.entries(fields)) {
      await page.getByLabel(label, { exact: true }).fill(text);
    }
    await page.keyboard.press('Enter');
  }

  /** Waits for a text, and checks that all text on the page is whole, and is only text. */
  async function see(page: Page, text: string | RegExp): Promise<void> {
    await page.getByRole('main').getByText(text).first().waitFor();
    const cut = `[...document.querySelectorAll('html, dialog[open], td, dd, .name')]
      .filter((each) => each.clientWidth > 0 && each.scrollWidth > each.clientWidth)
      .map((each) => each.tagName)`;
    expect(await page.evaluate(cut)).toEqual([]);
    expect(await page.locator('main img').count()).toBe(0);
    expect(await page.getByRole('main').textContent()).not.toContain('\u202e');
  }

  it("shows the command that prints a function's failed event", async () => {
    const handler = onSchedule(join('function'), () => Promise.reject(new Error('no mail')));
    const event = { schedule: `arn:aws:scheduler:::schedule/bank/${MARKUP}`, time: '2026-01-05' };
    await expect(handler(event, { getRemainingTimeInMillis: () => 60_000 })).rejects.toThrow();
    const page = await openPhone('Schedules');
    await follow(page, 'bank/');
    await see(page, `npx holdfast schedule show 'bank/<img src=x onerror=alert(1)>'\\''/`);
    expect(await barriersOf(page)).toEqual([]);
    await confirm(page, 'Delete');
    await see(page, 'was deleted at');
  });

  it('shows the failed run of a scheduled function, which it can only delete', async () => {
    const process = join(MARKUP);
    const handler = onSchedule(process, () => Promise.reject(new Error(HOSTILE)));
    const event = { schedule: `arn:aws:scheduler:::schedule/mail/${HOSTILE}`, time: '2026-01-05' };
    await expect(handler(event, { getRemainingTimeInMillis: () => 60_000 })).rejects.toThrow(
      HOSTILE,
    );
    const page = await openPhone('Schedules');
    await see(page, 'EventBridge Scheduler');
    await follow(page, 'mail/');
    await page.getByRole('row', { name: /failed.*onerror/ }).waitFor();
    await see(page, 'Invoked by');
    expect(await page.getByRole('main').getByRole('button').allTextContents()).toEqual(['Delete…']);
    await confirm(page, 'Delete');
    await see(page, /was deleted at \S+ by ada@laptop/);
    expect(await page.getByRole('alert').count()).toBe(0);
  });

  it('shows what happened to a payment, its content on request, and forgets it', async () => {
    const process = join(MARKUP);
    const pay = (card: string) => runOnce(process, HOSTILE, () => ({ card, [HOSTILE]: HOSTILE }));
    await pay('card 4242');
    const page = await openPhone('Idempotency keys');
    const response = page.waitForResponse('**/once?*');
    await lookUp(page, { Key: SHOWN });
    expect(await (await response).text()).not.toContain('card 4242');
    await see(page, 'Calls get the stored result');
    await page.getByRole('button', { name: 'Show content' }).click();
    await see(page, 'card 4242');
    expect(await barriersOf(page)).toEqual([]);
    await confirm(page, 'Forget');
    await see(page, /^forgotten$/);
    expect(await pay('card 1111')).toMatchObject({ card: 'card 1111' });
    await see(page, /^succeeded$/);
    expect(await page.getByRole('main').textContent()).not.toContain('card ');
    // Quotes that hide nothing are part of the key, as in an Idempotency-Key header.
    await runOnce(process, '"7"', () => Promise.reject(new RangeError(HOSTILE))).catch(String);
    await lookUp(page, { Key: '"7"' });
    await see(page, 'RangeError');
  });

  it('finds an HTTP request by its caller and header, and shows its path on request', async () => {
    const headers = { 'idempotency-key': 'k-1' };
    const event = { requestContext: {}, httpMethod: 'POST', path: '/refunds/<b>7', headers };
    await respondOnce(join(MARKUP), event, () => ({ statusCode: 502 }), { caller: 'zoe' });
    const page = await openPhone('Idempotency keys');
    await lookUp(page, { Key: 'é', Caller: 'zoe' });
    await see(page, 'ASCII characters');
    await lookUp(page, { Key: 'k-1', Caller: 'zoe' });
    await see(page, 'Status502');
    expect(page.url() + (await page.getByRole('main').textContent())).not.toMatch(/zoe|refunds/);
    await page.getByRole('button', { name: 'Show content' }).click();
    await see(page, 'POST /refunds/<b>7');
    expect(await barriersOf(page)).toEqual([]);
    await confirm(page, 'Forget');
    await see(page, /^forgotten$/);
  });

  it('shows a canceled payment as canceled, and offers to forget it only when it is undone', async () => {
    const process = join(MARKUP);
    const key = `refund ${HOSTILE}`;
    const fail = () => Promise.reject(new Error('503'));
    const options = { result: 'order gone', isCompleted: () => false, undoAfterMs: 0 };
    const cancel = (undo: () => unknown) => onceControl(process, key).cancel({ ...options, undo });
    await runOnce(process, key, fail).catch(String);
    await expect(cancel(fail)).rejects.toThrow('503');
    const page = await openPhone('Idempotency keys');
    await see(page, 'call cancel() again');
    await follow(page, 'refund ');
    await page.getByRole('button', { name: 'Show content' }).click();
    await see(page, 'order gone');
    await see(page, /^canceled, not undone$/);
    expect(await page.getByRole('button', { name: 'Forget' }).count()).toBe(0);
    expect(await barriersOf(page)).toEqual([]);
    await cancel(() => {});
    await see(page, /^canceled$/);
    expect(await page.getByRole('main').textContent()).not.toContain('succeeded');
    await confirm(page, 'Forget');
    await see(page, /^forgotten$/);
  });

  it('warns that a payment without a record may have been made', async () => {
    const page = await openPhone('Idempotency keys');
    await lookUp(page, { Key: 'payment/unknown' });
    await see(page, 'its record has expired, so older work may have been done');
  });

  it('lists a payment that was interrupted, and forgets it in the safe form', async () => {
    const process = join(MARKUP);
    const paying = runOnce(process, `died ${HOSTILE}`, async (hold) => {
      void process.close();
      throw await hold.whenEnded();
    });
    await expect(paying).rejects.toMatchObject({ code: 'closed' });
    const page = await openPhone('Idempotency keys');
    await see(page, /run its work again, if .* Otherwise cancel it/);
    expect(await barriersOf(page)).toEqual([]);
    await follow(page, 'died ');
    await see(page, 'It may have done its work');
    const request = page.waitForRequest('**/forget');
    await page.getByRole('button', { name: 'Forget' }).click();
    const dialog = page.getByRole('dialog');
    await dialog.getByText(/run its work again, .* only when no retry can arrive/).waitFor();
    await see(page, 'Forget that');
    await dialog.getByRole('button', { name: 'Forget' }).click();
    expect((await request).postDataJSON()).toMatchObject({ state: 'died' });
    await see(page, /^forgotten$/);
  });

  const fail = (key: string) =>
    runOnce(join('web/1'), key, () => Promise.reject(new Error('declined'))).catch(String);

  it('lists a key that fails while the list is open, and shows the age of the list', async () => {
    const page = await openPhone('Idempotency keys');
    await see(page, /^As of .* ago\)$/);
    await fail('payment/later');
    await see(page, 'payment/later');
  });

  it('repeats a costly list only when the user refreshes the page', async () => {
    const page = await openConsole(browser, url);
    let listings = 0;
    await page.route('**/unfinished?*', async (route) => {
      listings += 1;
      const { at, answer } = await (await route.fetch()).json();
      await route.fulfill({ json: { at, answer: { ...answer, intervalMs: 3_600_000 } } });
    });
    await follow(page, 'Idempotency keys');
    await see(page, 'As of');
    await fail('payment/costly');
    for (let scans = 0; scans < 2; scans += 1) await page.waitForResponse('**/look?*');
    expect(listings).toBe(1);
    await page.getByRole('button', { name: 'Refreshed' }).click();
    await see(page, 'payment/costly');
  });

  it('finds the key of a transaction, and shows its result on request', async () => {
    const shop = transactions(join('orders/1'), { tables: {} });
    await shop.transact(() => 'card 4242', { key: 'order/7' });
    const page = await openPhone('Idempotency keys');
    await lookUp(page, { Key: 'order/7' });
    await see(page, /^committed$/);
    expect(await page.getByRole('main').textContent()).not.toMatch(/card 4242|No run is/);
    await page.getByRole('button', { name: 'Show result' }).click();
    await see(page, 'card 4242');
    expect(await barriersOf(page)).toEqual([]);
  });

  it('warns that a stuck payment may run again', async () => {
    await runOnce(join('payments/1'), `stuck ${HOSTILE}`, async () => {
      const page = await openPhone('onerror');
      await see(page, 'Other calls wait for this run');
      await page.getByRole('button', { name: 'Release' }).click();
      await see(page, 'The work may run again');
    });
  });

  it('shows what a key has left, and resets it only with write access', async () => {
    const limit = rateLimit(join('api/1'), HOSTILE, { limit: 5, perMs: 86_400_000 });
    await limit.tryTake(HOSTILE, { units: 3 });
    await using server = await startConsole(operator);
    const reader = await openPhone('Rate limits', server.url);
    await lookUp(reader, { 'Rate limit': SHOWN, Key: SHOWN });
    await see(reader, '2 of 5');
    expect(await reader.getByRole('button', { name: 'Reset' }).count()).toBe(0);

    const page = await openPhone('Rate limits');
    await see(page, SHOWN);
    await follow(page, 'onerror');
    await page.locator('input:focus').fill(SHOWN);
    await page.keyboard.press('Enter');
    await see(page, '2 of 5');
    expect(await barriersOf(page)).toEqual([]);
    await confirm(page, 'Reset');
    await see(page, '5 of 5');
    expect(await limit.peek(HOSTILE)).toMatchObject({ remaining: 5 });
  });

  it('shows who owns a name', async () => {
    await names(join('api/2'), HOSTILE).claim(MARKUP, { owner: HOSTILE, meta: [HOSTILE] });
    const page = await openPhone('Names');
    await lookUp(page, { Directory: SHOWN, Name: MARKUP.toLowerCase() });
    await page.getByRole('definition').getByText(SHOWN).waitFor();
    await see(page, 'claimed');
    await lookUp(page, { Name: 'bob' });
    await see(page, 'Nobody owns it');
    await lookUp(page, { Name: SHOWN });
    await see(page, 'expected no control');
  });

  it('explains an empty list, and counts a waiting candidate', async () => {
    await config(operator, 'elsewhere').publish(1);
    const settings = { ...PLACE, namespace: 'wrong', clientConfig: local.clientConfig };
    await using leader = new Holdfast({ ...settings, closeTimeoutMs: 0 });
    await using candidate = new Holdfast(settings);
    await using server = await startConsole(leader);
    const page = await openPhone('Held', server.url);
    await see(page, `wrong of table ${PLACE.table}. Other namespaces: ${PLACE.namespace}.`);
    await leader.election(MARKUP).campaign('a');
    candidate.election(MARKUP).campaign('b').catch(String);
    await see(page, '1 candidate is waiting to lead');
    expect(await page.getByRole('heading').textContent()).toBe('No processes are blocked');
  });

  it('puts the options that it was started with into its examples and errors', async () => {
    setTarget({ profile: 'my team', endpointUrl: local.endpoint });
    onTestFinished(() => setTarget({}));
    await using empty = new Holdfast({
      ...PLACE,
      namespace: 'empty',
      clientConfig: local.clientConfig,
    });
    await using server = await startConsole(empty);
    const reader = await openPhone('Held', server.url);
    const options = `--profile 'my team' --region local --endpoint-url ${local.endpoint}`;
    await see(reader, `--namespace empty ${options} -- ./deploy.sh`);
    await reader.goto(new URL('#/schedule/absent', server.url).href);
    await see(reader, "holdfast schedule ls --profile 'my team'");
  });

  // It adds a namespace, so it comes after the test that lists them.
  it('lists the owners of claims, and releases one only with write access', async () => {
    const settings = { ...PLACE, namespace: 'claimed', clientConfig: local.clientConfig };
    await using api = new Holdfast(settings);
    const jobs = claims(api, `jobs/${MARKUP}`, { limit: 3 });
    for (const owner of ['-job 7', HOSTILE]) await jobs.tryAcquire({ owner, leaseMs: 900_000 });
    await using readable = await startConsole(api);
    const reader = await openPhone('Held', readable.url);
    await see(reader, '2 claims are in force');
    await see(reader, 'ends in 15 min');
    expect(await reader.getByRole('main').textContent()).not.toMatch(/Nothing is held|holds \d/);
    await reader.getByRole('searchbox').fill('JOB 7');
    await follow(reader, 'jobs/');
    await reader.getByText('Release', { exact: true }).click();
    await see(reader, /npx holdfast end .* -- claims 'jobs\/<img.*' '-job 7'$/);
    expect(await reader.getByRole('button', { name: 'Release' }).count()).toBe(0);

    await using writable = await startConsole(api, { write: true });
    const page = await openPhone('jobs/', writable.url);
    await see(page, SHOWN);
    expect(await barriersOf(page)).toEqual([]);
    await page.getByRole('button', { name: 'Release' }).last().click();
    await page.getByRole('dialog').getByRole('button', { name: 'Release' }).click();
    await see(page, '1 owner has a claim');
    await page.getByRole('status').getByText('Released the claim of').waitFor();
    await see(page, 'no longer has');
    expect(await jobs.explain()).toMatchObject({ holders: [{ owner: '-job 7' }] });
  });
});

describe('orientation in the console', { timeout: TIME_LIMIT_MS }, () => {
  it('names table, namespace and region on a phone', async () => {
    const page = await openConsole(browser, url);
    await page.setViewportSize(PHONE);
    const button = await page.getByRole('banner').getByRole('button').boundingBox();
    for (const text of [...Object.values(PLACE), 'local', 'writable']) {
      const box = await page.getByRole('banner').getByText(text).boundingBox();
      expect(box && box.x + box.width, text).toBeLessThan(button?.x ?? 0);
    }
  });

  it('offers commands for its own namespace when it is read-only', async () => {
    await join('ci/1').lock('by hand').acquire();
    await using server = await startConsole(operator);
    const page = await openConsole(browser, server.url);
    await follow(page, 'by hand');
    expect(await page.locator('.command code').textContent()).toContain(
      `end --table ${PLACE.table} --namespace ${PLACE.namespace} --region local lock 'by hand'`,
    );
    await runOnce(operator, 'by hand', () => 1);
    await rateLimit(operator, 'by hand', { limit: 1, perMs: 600_000 }).tryTake();
    const commands = {
      'once/by hand': /forget --table .* once 'by hand'$/,
      'rate-limits/by hand/': /reset --table .* rate-limit 'by hand'$/,
    };
    for (const [view, command] of Object.entries(commands)) {
      await page.evaluate(`location.hash = '#/${view}'`);
      await page.getByText(command).waitFor({ state: 'attached' });
    }
  });

  it('shows the progress of a long scan', async () => {
    const { clientConfig } = local;
    const client = new DynamoDBClient(clientConfig);
    onTestFinished(() => client.destroy());
    const gate = new EventEmitter();
    const opened = once(gate, 'open');
    client.middlewareStack.add((next) => async (call) => {
      if ((call.input as ScanInput).Segment !== undefined) await opened;
      return next(call);
    });
    await using slow = new Holdfast({ table: 'large', client });
    await slow.createTable();
    for (const name of 'abcde') await config(slow, name).publish('x'.repeat(300_000));
    await using server = await startConsole(slow);
    await using page = await browser.newPage();
    await page.goto(server.url);
    await page.getByRole('progressbar', { name: '1 MB read' }).waitFor();
    gate.emit('open');
    await page.getByRole('progressbar').waitFor({ state: 'hidden' });
    expect(await page.getByRole('link', { name: 'Documents' }).textContent()).toBe('Documents 5');
  });

  it('opens a lock during the scan of a huge table, and offers to scan again', async () => {
    const gate = new EventEmitter();
    const opened = once(gate, 'open');
    await using table = await startLargeTable({
      megabytes: 2_000,
      beforePage: async (number) => void (number > 8 && (await opened)),
    });
    await using server = await startConsole(table.holdfast);
    await using page = await browser.newPage();
    await page.goto(server.url);
    await page.getByRole('progressbar', { name: /of 2000 MB read, about .* left, 6.4¢/ }).waitFor();
    await page.getByLabel('Open a lock without a scan').fill('deploy');
    await page.keyboard.press('Enter');
    await page.getByRole('heading', { name: 'deploy' }).waitFor();
    gate.emit('open');
    await page.getByRole('button', { name: 'Scan again' }).waitFor();
    await follow(page, 'Idempotency keys');
    await page.getByRole('button', { name: 'Scan for unfinished keys' }).click({ trial: true });
    expect(await page.getByText('As of').count()).toBe(0);
  });
});

describe('groups in the console', { timeout: TIME_LIMIT_MS }, () => {
  it('shows which member is sick, and which shuts down, also on a phone', async () => {
    allowWarning('HOLDFAST_CHECK_FAILING');
    const images = group(join('server'), 'images');
    let isHealthy = true;
    await images.join({ id: 'fine', address: '10.0.0.7:8080' });
    await images.join({ id: 'sick', address: '10.0.0.8:8080', check: () => isHealthy });
    const stopping = await images.join({ id: 'stops', address: '10.0.0.9:8080' });
    const page = await openConsole(browser, url);
    await follow(page, 'Groups');
    await page.getByRole('cell', { name: 'stops' }).waitFor();
    isHealthy = false;
    void stopping.drain(TIME_LIMIT_MS);
    const cell = page.getByRole('cell', { name: 'unhealthy' });
    await cell.waitFor({ timeout: 60_000 });
    const badges = await page.locator('td .badge').allTextContents();
    expect(badges).toEqual(['active', 'unhealthy', 'draining']);
    expect(await barriersOf(page)).toEqual([]);
    await page.setViewportSize(PHONE);
    expect(await cell.evaluate((it) => it.scrollWidth - it.clientWidth)).toBe(0);
  });
});
