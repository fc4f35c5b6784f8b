import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { config } from '../../../lib/config/index.ts';
import { captureWarnings } from '../../support/stage/warnings.ts';
import { killProcess } from '../../support/system/processes.ts';
import { makeProject } from '../../support/system/project-folder.ts';
import { barriersOf, openConsole, startBrowser } from './support/browser.ts';
import { type BuiltCommand, startBuiltCommand } from './support/built-command.ts';

const MARKUP = '<img src=x><u>text</u>';
const SCHEMAS = `import * as v from 'valibot';
  export default { '*': v.record(v.string(), v.number()) };`;

let browser: Browser;
let command: BuiltCommand;

beforeAll(async () => {
  browser = await startBrowser();
  command = await startBuiltCommand('<u>web-1</u>');
  return async () => {
    await browser.close();
    await command.close();
  };
});

/** Publishes versions of a document, and opens it in the console of a project with schemas. */
async function open(name: string, values: readonly object[], flags: readonly string[] = []) {
  const document = config(command.holdfast, name);
  for (const value of values) await document.publish(value);
  const files = { 'package.json': { holdfast: { schemas: 's.mjs' } }, 's.mjs': SCHEMAS };
  const folder = makeProject(files, ['valibot']);
  const server = command.start(['console', '--write', ...flags], folder);
  onTestFinished(() => killProcess(server));
  const [url = ''] = /http\S+/.exec(`${await once(server.stdout, 'data')}`) ?? [];
  const page = await openConsole(browser, url);
  for (const link of ['Documents', name])
    await page.getByRole('link', { name: link }).first().click();
  return {
    page,
    newest: async () => (await document.get({ maxAgeMs: 0 })).version,
    rewriteSchemas: (source: string) => writeFileSync(join(folder, 's.mjs'), source),
  };
}

const confirm = (page: Page, name: string) =>
  page.getByRole('dialog').getByRole('button', { name }).click();
const refusalOf = (page: Page) => page.getByRole('dialog').getByRole('alert').innerText();
const noticeOf = (page: Page) => page.locator('.notice', { hasText: 'version' }).innerText();
const countMarkup = (page: Page) => page.locator('u, img[src=x]').count();

async function publish(page: Page, value: object): Promise<void> {
  await page.getByRole('button', { name: 'Edit' }).click();
  await page.getByLabel('The document as JSON').fill(JSON.stringify(value));
  await page.getByRole('button', { name: 'Publish' }).click();
  await confirm(page, 'Publish');
}

describe('the console of a project with schemas', () => {
  it('shows a refusal as text, keeps the draft, and follows a changed schema', async () => {
    const { page, newest, rewriteSchemas } = await open('refused', [{ uploads: 5 }]);
    await publish(page, { uploads: 5, [MARKUP]: `${MARKUP}\u202e` });
    const refusal = await refusalOf(page);
    expect(refusal).toContain(`nothing was published: ${MARKUP}: `);
    expect(refusal).toContain(`received "${MARKUP}\\u202e"`);
    expect(refusal).not.toContain('--no-schema');
    await page.getByText('If your servers have another schema').click();
    expect(await refusalOf(page)).toContain('npx holdfast console --write --no-schema');
    expect([await countMarkup(page), await newest()]).toEqual([0, 1]);
    expect(await barriersOf(page)).toEqual([]);
    rewriteSchemas(SCHEMAS.replace('v.number()', 'v.any()'));
    await confirm(page, 'Publish');
    expect(await noticeOf(page)).toBe('Published version 2.');
  });

  it('publishes any value with --no-schema', async () => {
    const { page } = await open('unchecked', [{ uploads: 5 }], ['--no-schema']);
    await publish(page, { uploads: 'many' });
    expect(await noticeOf(page)).toBe('Published version 2.');
  });

  it('refuses a rollback to a wrong value, but only warns if the check is broken', async () => {
    const { page, newest, rewriteSchemas } = await open('restored', [{ a: 'many' }, { a: 5 }]);
    await page.locator('.version summary').last().click();
    await page.getByRole('button', { name: 'Roll back' }).click();
    await confirm(page, 'Roll back');
    expect(await refusalOf(page)).toContain('nothing was published: a: ');
    expect(await newest()).toBe(2);
    rewriteSchemas(`throw new Error('${MARKUP}');`);
    await confirm(page, 'Roll back');
    expect(await noticeOf(page)).toContain(`s.mjs: ${MARKUP}`);
    expect([await countMarkup(page), await newest()]).toEqual([0, 3]);
  });

  it('names the readers as text, with the ages of their reports', async () => {
    const { page } = await open('named', [{ a: 1 }]);
    const reader = config(command.holdfast, 'named', { report: true });
    await reader.ready();
    await expect.poll(() => reader.readers(), { timeout: 15_000 }).toHaveLength(1);
    await page.reload();
    expect(await page.locator('.reports').innerText()).toMatch(
      /^<u>web-1<\/u>, reported \d+ s ago/,
    );
    expect([await countMarkup(page), await barriersOf(page)]).toEqual([0, []]);
  });

  it('warns of a rejected base as text, until the warning is dismissed', async () => {
    captureWarnings();
    const { page } = await open('rejected', [{ a: 1 }, { a: MARKUP }]);
    const schema = z.object({ a: z.number(`${MARKUP}\u202e${'long'.repeat(30)}`) });
    const reader = config(command.holdfast, 'rejected', { schema, report: true });
    await reader.ready();
    await expect
      .poll(() => reader.readers(), { timeout: 15_000 })
      .toMatchObject([{ state: 'rejected' }]);
    await page.clock.install();
    await page.reload();
    await publish(page, { a: MARKUP, b: 2 });
    const notice = await noticeOf(page);
    expect(notice).toContain('Published version 3.');
    expect(notice).toContain('as they did before: a: ');
    expect(notice).toContain(`rejected by <u>web-1</u>: a: ${MARKUP}\\u202e`);
    expect(await countMarkup(page)).toBe(0);
    await page.setViewportSize({ width: 360, height: 740 });
    expect(await page.locator('.notice').evaluate((box) => box.scrollWidth)).toBeLessThan(360);
    expect(await barriersOf(page)).toEqual([]);
    await page.clock.fastForward(60_000);
    await page.getByRole('button', { name: 'Dismiss' }).click();
    await page.locator('.notice:empty').waitFor({ state: 'attached' });
  });
});
