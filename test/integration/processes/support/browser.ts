import { existsSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { type Browser, chromium, type Page } from 'playwright-core';
import { onTestFinished } from 'vitest';
import { IS_SHORT_BUILD } from '../../../support/runner/short-build.ts';

const NAMES = ['chromium', 'chromium-browser', 'google-chrome', 'google-chrome-stable'];

/** The browser must send no requests of its own. Playwright adds `--headless` and an empty profile. */
const FLAGS = [
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
];

/** Starts the browser that is installed on this machine. @throws if there is none */
export async function startBrowser(): Promise<Browser> {
  // Otherwise the file would pass wherever a browser happens to be installed.
  if (IS_SHORT_BUILD)
    throw new Error('`.ci/run` installs no browser: add this file to RELEASE_ONLY.');
  const executablePath = (process.env.PATH ?? '')
    .split(delimiter)
    .flatMap((folder) => NAMES.map((name) => join(folder, name)))
    .find(existsSync);
  if (executablePath === undefined) {
    throw new Error(
      `These tests need one of ${NAMES.join(', ')} on the PATH. ` +
        'Install Chromium, for example with `apt-get install chromium`.',
    );
  }
  return chromium.launch({ executablePath, args: FLAGS });
}

/** Opens a console for the rest of the test, and waits for its first scan. */
export async function openConsole(browser: Browser, url: string): Promise<Page> {
  const page = await browser.newPage();
  onTestFinished(() => page.close());
  page.setDefaultTimeout(15_000);
  await page.goto(url);
  await page.getByRole('heading', { level: 1 }).waitFor();
  return page;
}

interface Violation {
  readonly id: string;
  readonly impact: string;
  readonly nodes: readonly { readonly failureSummary: string }[];
}

const AXE = readFileSync('node_modules/axe-core/axe.min.js', 'utf8');

/**
 * Serious barriers for people with disabilities, as far as axe can tell.
 *
 * @param rules of axe. @default all
 */
export async function barriersOf(
  page: Page,
  rules?: readonly string[],
): Promise<readonly string[]> {
  // Views of one page share it: it takes longer to load than to run.
  if (!(await page.evaluate("'axe' in window"))) await page.evaluate(AXE);
  const options = JSON.stringify({ runOnly: rules });
  const violations: readonly Violation[] = await page.evaluate(
    `axe.run(${options}).then(({ violations }) => violations)`,
  );
  return violations
    .filter(({ impact }) => impact === 'serious' || impact === 'critical')
    .flatMap(({ id, nodes }) => nodes.map(({ failureSummary }) => `${id}: ${failureSummary}`));
}
