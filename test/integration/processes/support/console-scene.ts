import type { Browser, Page } from 'playwright-core';
import { onTestFinished } from 'vitest';
import { Holdfast } from '../../../../lib/index.ts';
import { startLocalTable } from '../../../../lib/local/index.ts';
import { startConsole } from '../../../../tools/console/console.ts';
import {
  passOn,
  startWireServer,
  type WireRequest,
  type WireResponse,
} from '../../../support/system/wire-server.ts';
import { openConsole } from './browser.ts';

/** Responds in place of the table, or returns nothing to let the request through. */
export type Fault = (
  request: WireRequest,
) => Promise<WireResponse | undefined> | WireResponse | undefined;

/** A table and a writable console for one test. Each process has a line to the table that can fail. */
export async function startScene(browser: Browser) {
  const local = await startLocalTable();
  onTestFinished(() => local.stop());
  const table = { client: local.clientConfig };
  const join = async (label: string) => {
    let fault: Fault | undefined;
    const line = await startWireServer(
      async (request) => (await fault?.(request)) ?? passOn(table, request),
    );
    const holdfast = new Holdfast({
      table: 'coordination',
      label,
      clientConfig: line.client,
      closeTimeoutMs: 0,
    });
    const breakLine = (next: Fault | undefined) => {
      fault = next;
    };
    onTestFinished(async () => {
      breakLine(undefined);
      await holdfast.close();
      await line.close();
    });
    return { holdfast, breakLine };
  };
  const { holdfast: operator, breakLine } = await join('operator');
  await operator.createTable();
  const server = await startConsole(operator, { write: true });
  onTestFinished(() => server.close());
  const open = async (view = ''): Promise<Page> => {
    const page = await openConsole(browser, server.url);
    await page.evaluate(`location.hash = '#/${view}'`);
    return page;
  };
  const { holdfast: colleague } = await join('colleague');
  return { local, table, operator, colleague, server, breakLine, join, open };
}

/** Opens the dialog of a button, and returns it with a function that confirms it. */
export async function openDialog(page: Page, name: string) {
  await page.getByRole('button', { name: `${name}…` }).click();
  const dialog = page.getByRole('dialog');
  await dialog.waitFor();
  return { dialog, confirm: () => dialog.getByRole('button', { name, exact: true }).click() };
}
