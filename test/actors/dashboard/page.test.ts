/** The dashboard in a browser, against a fake API of a node with accounts and a lot of data. */
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { gotoLive, hasBrowser, openBrowser } from '#test/kit/api/browser.ts';
import { openPageHost, type PageHost, reportAt } from '#test/kit/api/page-host.ts';

const POLICIES = 10_000;
const ROWS_MAX = 80;
const PATIENCE_MS = 120_000;
let host: PageHost;
let browser: Browser;

const open = async (view: string): Promise<Page> => {
  const page = await browser.newPage();
  page.setDefaultTimeout(PATIENCE_MS);
  await page.clock.install();
  await gotoLive(page, host.url + view);
  return page;
};

beforeAll(async () => {
  if (!hasBrowser) return;
  host = await openPageHost(POLICIES);
  browser = await openBrowser();
}, PATIENCE_MS);
afterAll(async () => {
  await browser?.close();
  await host?.close();
});

test.skipIf(!hasBrowser)(
  'of 10,000 policies only those in sight are in the document, up to the last (needs chromium)',
  async () => {
    const page = await open('/enforcement');
    await page.getByText('10,000 policies shown.').waitFor();
    const list = page.getByRole('region', { name: 'Policies' });
    expect(await list.getByRole('row').count()).toBeLessThan(ROWS_MAX);
    // On a busy machine, a key that is pressed right after the list has appeared may not scroll it at all.
    const scrolledPx = async () => {
      await list.press('End');
      return list.evaluate(({ scrollTop }) => scrollTop);
    };
    await expect.poll(scrolledPx, { timeout: PATIENCE_MS, interval: 500 }).toBeGreaterThan(0);
    await list.getByRole('row', { name: '10.0.39.15' }).waitFor();
    expect(await list.getByRole('row').count()).toBeLessThan(ROWS_MAX);
    await page.close();
  },
  PATIENCE_MS,
);

test.skipIf(!hasBrowser)(
  'policies that the node cannot tell at the moment are shown once it can (needs chromium)',
  async () => {
    const page = await browser.newPage();
    let isBusy = true;
    await page.route('**/api/v1/policies?*', (route) => {
      const json = { code: 'unavailable', detail: 'the executor does not answer' };
      return isBusy ? route.fulfill({ status: 503, json }) : route.fallback();
    });
    await page.goto(`${host.url}/enforcement`);
    await page.getByText('the executor does not answer').first().waitFor({ timeout: PATIENCE_MS });
    isBusy = false;
    await page.getByText('10,000 policies shown.').waitFor({ timeout: PATIENCE_MS });
    await page.close();
  },
  PATIENCE_MS,
);

test.skipIf(!hasBrowser)(
  'the first page has the gravest attack with its way, and the last hour as a chart (needs chromium)',
  async () => {
    const page = await browser.newPage();
    const faults: string[] = [];
    page.on('pageerror', (fault) => faults.push(String(fault)));
    await page.goto(host.url);
    await page.getByRole('img', { name: /^At most 540 packets a second/ }).waitFor();
    await page.getByRole('listitem').filter({ hasText: 'first packet' }).waitFor();
    expect(faults).toEqual([]);
    await page.close();
  },
  PATIENCE_MS,
);

test.skipIf(!hasBrowser)(
  'a report each second leads to a bounded number of questions a minute (needs chromium)',
  async () => {
    const page = await open('/');
    await page.getByRole('heading', { name: /under way/ }).waitFor();
    const before = { asked: host.asked.length, bytes: host.sentBytes() };
    for (let second = 1; second <= 60; second += 1) {
      host.tell({ detections: second, committed: second });
      await page.clock.runFor(1000);
    }
    const asked = host.asked.slice(before.asked);
    // The page refreshes the lists at most every 5 seconds, the most severe attack every 10, and the chart every 30.
    expect(asked.length).toBeLessThan(32);
    expect(asked.filter((path) => path === '/anomalies').length).toBeGreaterThan(5);
    expect(host.sentBytes() - before.bytes).toBeLessThan(2 << 20);
    await page.close();
  },
  PATIENCE_MS,
);

test.skipIf(!hasBrowser)(
  'the way of an attack that was reported again begins with its first report (needs chromium)',
  async () => {
    const page = await browser.newPage({ timezoneId: 'UTC' });
    const nowMs = Date.now();
    const reported = (id: string, agoMs: number, previous = '') => {
      const known = reportAt(0, nowMs - agoMs);
      const payload = { first_seen_ms: known.detectedAtMs - 2000, previous };
      const chain = { height: 1, committedMs: known.detectedAtMs + 500, payload, policy: null };
      return { ...known, id, chain: { ...chain, evidence: null, suppressed: '', missing: [] } };
    };
    // It began as an attack of another kind.
    const scan = { ...reported('scan', 450_000), type: 'port_scan' };
    const [first, again] = [reported('first', 400_000, 'scan'), reported('again', 30_000, 'first')];
    for (const one of [again, first, scan]) {
      await page.route(`**/api/v1/anomalies/${one.id}`, (route) => route.fulfill({ json: one }));
    }
    const list = { anomalies: [again, first], total: 2, next: null };
    await page.route('**/api/v1/anomalies?*', (route) => route.fulfill({ json: list }));
    await page.goto(`${host.url}/incidents/${again.id}`);
    const began = page.getByRole('listitem').filter({ hasText: 'first packet' }).locator('time');
    const seen = new Date(scan.detectedAtMs - 2000).toISOString();
    expect(await began.getAttribute('datetime')).toBe(seen);
    await page.close();
  },
  PATIENCE_MS,
);

test.skipIf(!hasBrowser)(
  'with accounts one may log in with the token of the operator, too (needs chromium)',
  async () => {
    const page = await open('/settings');
    await page.getByRole('button', { name: 'Log in' }).click();
    const dialog = page.getByRole('dialog');
    await dialog.getByLabel('Password').waitFor();
    await dialog.getByRole('button', { name: 'Log in with the token of the operator' }).click();
    await dialog.getByLabel('Token of the operator').waitFor();
    expect(await dialog.getByLabel('Name').count()).toBe(0);
    await dialog.getByRole('button', { name: 'Log in with an account' }).click();
    await dialog.getByLabel('Name').waitFor();
    await page.close();
  },
  PATIENCE_MS,
);

test.skipIf(!hasBrowser)(
  'whoever is not known is asked to log in, and not told that the node is away (needs chromium)',
  async () => {
    const page = await browser.newPage();
    const stranger = { name: null, role: null, by: null, untilMs: null, logins: ['password'] };
    await page.route('**/api/v1/**', (route) => route.fulfill({ status: 401, json: {} }));
    await page.route('**/api/v1/session', (route) => route.fulfill({ json: stranger }));
    await page.goto(host.url);
    await page.getByRole('heading', { name: 'Log in to see this node.' }).waitFor();
    expect(await page.getByText(/does not answer/).count()).toBe(0);
    await page.getByRole('main').getByRole('button', { name: 'Log in' }).click();
    await page.getByRole('dialog').getByLabel('Password').waitFor();
    await page.close();
  },
  PATIENCE_MS,
);

test.skipIf(!hasBrowser)(
  'an attack without one source is not said to come from many, and is counted where its evidence names them (needs chromium)',
  async () => {
    const page = await browser.newPage();
    page.setDefaultTimeout(PATIENCE_MS);
    const few = { ...reportAt(0, Date.now()), srcIp: '', dstIp: '' };
    const evidence = { ends: { sources: ['203.0.113.1', '203.0.113.2', '203.0.113.3'] } };
    const payload = { first_seen_ms: few.detectedAtMs, previous: '' };
    const chain = { height: 1, committedMs: few.detectedAtMs, payload, evidence, policy: null };
    const list = { anomalies: [few], total: 1, next: null };
    await page.route('**/api/v1/anomalies?*', (route) => route.fulfill({ json: list }));
    await page.route(`**/api/v1/anomalies/${few.id}`, (route) =>
      route.fulfill({ json: { ...few, chain } }),
    );
    await page.goto(`${host.url}/incidents`);
    const row = await page.getByRole('row', { name: /Flood/ }).textContent();
    expect(row).toContain('from several addresses, or a protected one');
    expect(row).not.toContain('many');
    await page.goto(host.url);
    await page.getByRole('listitem').filter({ hasText: 'first packet' }).waitFor();
    const card = page.getByRole('region', { name: 'The gravest attack' });
    expect(await card.textContent()).toContain('from at least 3 addresses');
    expect(await page.getByRole('row', { name: /Flood/ }).textContent()).not.toContain('many');
    await page.close();
  },
  PATIENCE_MS,
);

test.skipIf(!hasBrowser)(
  'whoever takes back a block is told that another policy still blocks the address (needs chromium)',
  async () => {
    const page = await browser.newPage();
    page.setDefaultTimeout(PATIENCE_MS);
    const operator = { name: 'ann', role: 'operator', by: 'password', untilMs: null, logins: [] };
    const paths = { '/policies/{id}/remove': { post: {} } };
    const [targets, nowMs] = [['198.51.100.7'], Date.now()];
    const policy = {
      ...{ id: 'p', action: 'drop', targets, anomaly: '', active: true, status: 'active' },
      ...{ committedMs: nowMs, direction: null, ports: [], protocols: [] },
      ...{ offence: 0, expiresMs: nowMs + 60_000, enforcement: null, acks: [], rule: '{}' },
    };
    const stillInForce = [{ policyId: 'longer', action: 'drop', networks: targets }];
    await page.route('**/api/v1/session', (route) => route.fulfill({ json: operator }));
    await page.route('**/api/v1/openapi.json', (route) => route.fulfill({ json: { paths } }));
    await page.route('**/api/v1/policies/p', (route) => route.fulfill({ json: policy }));
    await page.route('**/api/v1/policies/p/remove', (route) => {
      Object.assign(policy, { active: false, status: 'removed' });
      return route.fulfill({ json: { ok: true, decisions: [], stillInForce } });
    });
    await page.goto(`${host.url}/enforcement/p`);
    await page.getByRole('button', { name: 'Take back the block' }).click();
    await page.getByLabel('Reason, for the record').fill('a printer');
    await page.getByRole('dialog').getByRole('button', { name: 'Take back the block' }).click();
    await page.getByText('taken back', { exact: true }).waitFor();
    expect(await page.getByRole('main').textContent()).toContain('still blocks 198.51.100.7');
    await page.close();
  },
  PATIENCE_MS,
);

test.skipIf(!hasBrowser)(
  'a page without the live stream notices a node that stops answering (needs chromium)',
  async () => {
    const page = await browser.newPage();
    await page.clock.install();
    let isAway = false;
    const unanswered = Promise.withResolvers<void>();
    await page.route('**/api/v1/live', (route) => route.fulfill({ status: 503, json: {} }));
    await page.route('**/api/v1/dashboard/overview', (route) =>
      isAway ? unanswered.resolve() : route.fallback(),
    );
    await page.goto(`${host.url}/settings`);
    await page.getByText(/^live, /).waitFor({ timeout: PATIENCE_MS });
    isAway = true;
    await unanswered.promise;
    await page.clock.runFor(10_000);
    await page.getByText(/has not answered since/).waitFor({ timeout: PATIENCE_MS });
    await page.close();
  },
  PATIENCE_MS,
);

test.skipIf(!hasBrowser)(
  'the lists follow the node on this machine while the browser has no network (needs chromium)',
  async () => {
    const page = await open('/');
    await page.getByRole('heading', { name: /under way/ }).waitFor();
    await page.evaluate("dispatchEvent(new Event('offline'))");
    const list = { anomalies: [{ ...reportAt(0, Date.now()), srcIp: '203.0.113.99' }], total: 1 };
    await page.route('**/api/v1/anomalies?*', (route) =>
      route.fulfill({ json: { ...list, next: null } }),
    );
    for (let second = 1; second <= 6; second += 1) host.tell({ detections: 1000 + second });
    await page.getByRole('row', { name: /203\.0\.113\.99/ }).waitFor({ timeout: PATIENCE_MS });
    await page.close();
  },
  PATIENCE_MS,
);

test.skipIf(!hasBrowser)(
  'the rates follow a node whose clock was set back (needs chromium)',
  async () => {
    const page = await browser.newPage();
    await gotoLive(page, host.url);
    host.tell({}, -3_600_000);
    for (let second = 1; second <= 30; second += 1) host.tell({ flows: 77 * second });
    const flows = page.getByRole('listitem').filter({ hasText: 'flows of packets a second' });
    await flows.getByText('77', { exact: true }).waitFor({ timeout: PATIENCE_MS });
    await page.close();
  },
  PATIENCE_MS,
);
