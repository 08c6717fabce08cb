/** A node with made-up answers and a browser, for all tests of one file. */
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, onTestFinished } from 'vitest';
import { hasBrowser, openBrowser } from '#test/kit/api/browser.ts';
import { openPageHost, type PageHost } from '#test/kit/api/page-host.ts';

export const PATIENCE_MS = 120_000;
export const WITH_BROWSER = { skip: !hasBrowser, timeout: PATIENCE_MS };

/** The node enforces that many policies. A page has a clock that its test controls, and closes with that test. */
export const visit = (policies: number) => {
  let host: PageHost;
  let browser: Browser;
  beforeAll(async () => {
    if (!hasBrowser) return;
    host = await openPageHost(policies);
    browser = await openBrowser();
  }, PATIENCE_MS);
  afterAll(async () => {
    await browser?.close();
    await host?.close();
  });
  const newPage = async (): Promise<Page> => {
    const page = await browser.newPage();
    onTestFinished(() => page.close());
    page.setDefaultTimeout(PATIENCE_MS);
    await page.clock.install();
    return page;
  };
  /** Makes an open page hear an overview with these changes. Other pages of the node are not affected. */
  const tellOverview = async (page: Page, changes: object): Promise<void> => {
    const usual = await (await page.request.get(`${host.url}/api/v1/dashboard/overview`)).json();
    const json = { ...usual, ...changes, node: crypto.randomUUID() };
    await page.route('**/api/v1/live', (route) => route.abort());
    await page.route('**/api/v1/dashboard/overview', (route) => route.fulfill({ json }));
    while ((await page.getByText(json.node).count()) === 0) await page.clock.runFor(1000);
  };
  return { host: (): PageHost => host, newPage, tellOverview };
};
