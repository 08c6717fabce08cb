/** What the page says when single requests fail, at the node or at a proxy in front of it. */
import type { Page, Route } from 'playwright-core';
import { expect, test } from 'vitest';
import { reportAt } from '#test/kit/api/page-host.ts';
import { PATIENCE_MS, visit, WITH_BROWSER } from './visit.ts';

const { host, newPage, tellOverview } = visit(3);

/** Advances the page's clock, with the live stream running, until `text` appears (or disappears, if `isShown` is false). */
const passUntil = (page: Page, text: string | RegExp, isShown = true): Promise<void> => {
  const look = async (): Promise<boolean> => {
    host().tell({});
    await page.clock.runFor(1000);
    return (await page.getByText(text).count()) > 0;
  };
  return expect.poll(look, { timeout: PATIENCE_MS / 2 }).toBe(isShown);
};

test.for([429, 502, 504])(
  'a request that was answered with %i is asked for again (needs chromium)',
  WITH_BROWSER,
  async (status) => {
    const page = await newPage();
    const path = '**/api/v1/runtime/settings';
    await page.route(path, (route) => route.fulfill({ status, body: '<html>' }));
    await page.goto(`${host().url}/settings`);
    await passUntil(page, /could not be shown|does not answer\./);
    const settings = [{ path: 'node.name', value: 'back-again', source: '--set' }];
    await page.route(path, (route) => route.fulfill({ json: { settings } }));
    await passUntil(page, 'back-again');
  },
);

test(
  'a refusal without words, as from a proxy over HTTP/2, is shown with its status (needs chromium)',
  WITH_BROWSER,
  async () => {
    const page = await newPage();
    await page.goto(`${host().url}/settings`);
    await page.getByRole('button', { name: 'Log in' }).click();
    const dialog = page.getByRole('dialog');
    await dialog.getByLabel('Name').fill('ann');
    await dialog.getByLabel('Password').fill('correct horse battery');
    // `page.route` would add the standard status text, so `fetch` is replaced instead.
    await page.evaluate("void (fetch = async () => new Response('<html>', { status: 504 }))");
    await dialog.getByRole('button', { name: 'Log in', exact: true }).click();
    expect(await dialog.getByRole('alert').textContent()).toContain('504');
  },
);

test(
  'what cannot be renewed is marked as old while the rest of the page is live (needs chromium)',
  WITH_BROWSER,
  async () => {
    const page = await newPage();
    await page.goto(`${host().url}/incidents/anomaly-0`);
    await page.getByRole('listitem').filter({ hasText: 'first packet' }).waitFor();
    const json = { code: 'unavailable', detail: 'feedback does not answer' };
    await page.route('**/api/v1/anomalies/*', (route) => route.fulfill({ status: 503, json }));
    const mark = /Part of this page is from .*feedback does not answer/;
    await passUntil(page, mark);
    await page.unrouteAll();
    await passUntil(page, mark, false);
  },
);

test(
  'an actor of another node is not shown with the figures and buttons of its stand-in (needs chromium)',
  WITH_BROWSER,
  async () => {
    const page = await newPage();
    const far = { name: 'far', path: 'far', kind: 'actor', at: 'away', state: 'starting' };
    const child = { ...far, name: 'tim', path: 'tim', state: 'running' };
    const figures = { thread: 0, restarts: 0, messages: 0, depth: 0, threadMemoryBytes: 1 << 20 };
    const actors = [{ ...far, ...figures, handledMs: { p50: 1, p99: 1 } }];
    await page.route('**/api/v1/runtime/tree', (route) =>
      route.fulfill({ json: { children: [{ ...far, children: [child] }] } }),
    );
    await page.route('**/api/v1/runtime/actors', (route) =>
      route.fulfill({ json: { atMs: 1, actors, threads: [], residentBytes: 1 } }),
    );
    await page.goto(`${host().url}/actors`);
    const row = page.locator('tr', { has: page.getByTitle('far') });
    expect(await row.textContent()).toBe('farunreachableon the node away');
    expect(await page.locator('tr').last().textContent()).toBe('timrunningon the node away');
  },
);

const NO_CHAIN = { status: 503, json: { code: 'unavailable', detail: 'this node has no chain' } };

test(
  'a node without a chain shows its attacks and its agent, also while it is asked again (needs chromium)',
  WITH_BROWSER,
  async () => {
    const page = await newPage();
    await page.route('**/api/v1/policies?*', (route) => route.fulfill(NO_CHAIN));
    await page.goto(host().url);
    await passUntil(page, 'Latest incidents');
    const open: Route[] = [];
    await page.route('**/api/v1/policies?*', (route) => void open.push(route));
    while (open.length === 0) await page.clock.runFor(1000);
    await page.clock.runFor(100);
    expect(await page.getByRole('heading', { level: 1 }).textContent()).toContain('under way');
    await page.route('**/api/v1/policies?*', (route) => route.fulfill(NO_CHAIN));
    for (const route of open) await route.fulfill(NO_CHAIN);
    await page.getByRole('link', { name: 'Enforcement' }).click();
    await passUntil(page, NO_CHAIN.json.detail);
    expect(await page.getByRole('main').textContent()).toContain('The agent of this node');
  },
);

test(
  'the end of an audit log that has rotated is not called an empty log (needs chromium)',
  WITH_BROWSER,
  async () => {
    const page = await newPage();
    const json = { name: 'ann', role: 'operator', untilMs: null, logins: [] };
    await page.route('**/api/v1/session', (route) => route.fulfill({ json }));
    await page.route('**/api/v1/audit?*', (route) => route.fulfill({ json: { entries: [] } }));
    await page.goto(`${host().url}/audit?before=9000`);
    expect(await page.locator('.blank').textContent()).toBe('Older entries are no longer kept.');
  },
);

/** Opens the settings, and stops the node behind its proxy. The function that is returned starts the node again. */
const loseNode = async (page: Page): Promise<() => void> => {
  const settings = [{ path: 'node.name', value: 'before', source: '--set' }];
  await page.route('**/api/v1/runtime/settings', (route) => route.fulfill({ json: { settings } }));
  await page.goto(`${host().url}/settings`);
  await passUntil(page, 'before');
  let isAway = true;
  await page.route('**/api/v1/**', (route) =>
    isAway ? route.fulfill({ status: 502, body: '<html>' }) : route.fallback(),
  );
  let asked = 0;
  page.on('response', (response) => {
    if (response.url().endsWith('/session')) asked += 1;
  });
  // The page drops the silent stream, and then gives up asking who is logged in.
  const hasGivenUp = async (): Promise<boolean> => {
    await page.clock.runFor(1000);
    return asked >= 3;
  };
  await expect.poll(hasGivenUp, { timeout: PATIENCE_MS / 2 }).toBe(true);
  return () => {
    isAway = false;
  };
};

/** Lets a few seconds pass, far fewer than the minute after which the page asks for the session anyway. */
const expectSoon = async (page: Page, text: string): Promise<void> => {
  await page.clock.runFor(3000);
  await page.getByText(text).waitFor({ timeout: PATIENCE_MS / 8 });
};

test(
  'a node that has restarted is shown with its new settings (needs chromium)',
  WITH_BROWSER,
  async () => {
    const page = await newPage();
    const start = await loseNode(page);
    const settings = [{ path: 'node.name', value: 'after', source: '--set' }];
    await page.route('**/runtime/settings', (route) => route.fulfill({ json: { settings } }));
    start();
    await expectSoon(page, 'after');
    await expect.poll(() => page.locator('.banner').count()).toBe(0);
  },
);

test(
  'a node whose restart has ended the session asks for a login, and is not called silent (needs chromium)',
  WITH_BROWSER,
  async () => {
    const page = await newPage();
    await loseNode(page);
    const json = { name: null, role: null, by: null, untilMs: null, logins: ['password'] };
    await page.route('**/api/v1/**', (route) =>
      route.fulfill(route.request().url().endsWith('/session') ? { json } : { status: 401 }),
    );
    await expectSoon(page, 'Log in to see this node.');
  },
);

test(
  'a view that was first opened while the node was away is loaded when it returns (needs chromium)',
  WITH_BROWSER,
  async () => {
    const page = await newPage();
    const start = await loseNode(page);
    await page.route('**/assets/incidents-*', (route) => route.abort(), { times: 1 });
    await page.getByRole('link', { name: 'Incidents' }).click();
    await passUntil(page, 'This page could not be shown.');
    start();
    await expectSoon(page, 'Lasted');
  },
);

test(
  'so is one that was left before the node returned, when it is opened again (needs chromium)',
  WITH_BROWSER,
  async () => {
    const page = await newPage();
    const start = await loseNode(page);
    await page.route('**/assets/incidents-*', (route) => route.abort(), { times: 1 });
    const open = (name: string) => page.getByRole('link', { name }).click();
    await open('Incidents');
    await passUntil(page, 'This page could not be shown.');
    await open('Settings');
    start();
    await passUntil(page, 'The node has not answered since', false);
    await open('Incidents');
    await expectSoon(page, 'Lasted');
  },
);

test('the start page fits a window of 320 pixels (needs chromium)', WITH_BROWSER, async () => {
  const page = await newPage();
  await page.setViewportSize({ width: 320, height: 600 });
  await page.goto(host().url);
  await page.getByRole('region', { name: 'Latest incidents' }).getByRole('table').waitFor();
  expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(320);
});

test.for(['/', '/incidents', '/incidents/anomaly-0'])(
  '%s does not take the silence of the node for the end of an attack (needs chromium)',
  WITH_BROWSER,
  async (view) => {
    const page = await newPage();
    const atMs = Date.now();
    const json = { anomalies: [reportAt(1, atMs)], total: 1, next: null };
    await page.route('**/api/v1/anomalies?*', (route) => route.fulfill({ json }));
    await page.route('**/api/v1/anomalies/*', (route) =>
      route.fulfill({ json: reportAt(0, atMs) }),
    );
    await page.goto(host().url + view);
    await tellOverview(page, { atMs });
    await page.getByRole('heading', { name: 'under way' }).waitFor();
    await page.route('**/api/v1/dashboard/overview', (route) => route.abort());
    await page.clock.fastForward(600_000);
    await passUntil(page, 'The node has not answered since');
    expect(await page.locator('h1').textContent()).toContain('under way');
  },
);

test(
  'the pipeline stalls only at stages of this node, and counts anew after a restart (needs chromium)',
  WITH_BROWSER,
  async () => {
    const page = await newPage();
    await page.goto(host().url);
    const startMs = Date.now() + 3_600_000;
    const tell = (second: number, n: number, stalled: string[] = []): Promise<void> => {
      const idle = { flows: 0, detections: 0, committed: 0, rejected: 0, applied: 0, acked: 0 };
      const stages = { ...idle, published: n, policies: n };
      return tellOverview(page, {
        atMs: startMs + second * 1000,
        stages,
        enforcement: null,
        stalled,
      });
    };
    await tell(0, 5);
    await tell(1, 6);
    await tell(30, 6);
    expect.soft(await page.getByText('stands still').count()).toBe(0);
    await tell(31, 6, ['replicas', 'enforcement']);
    expect(await page.getByText('stands still').count()).toBe(2);
    await tell(40, 0);
    expect(await page.locator('.pipe').textContent()).not.toContain('-5');
  },
);

test(
  'the committee is shown when it is stalled, and before its first block (needs chromium)',
  WITH_BROWSER,
  async () => {
    const page = await newPage();
    await page.goto(`${host().url}/committee`);
    await tellOverview(page, { stalled: ['replicas'] });
    expect.soft(await page.locator('.blank').textContent()).toContain('of this node answers');
    const asked = page.waitForRequest('**/api/v1/blocks?*');
    await tellOverview(page, { height: 0, consensus: { committee: [], replicas: [], silent: [] } });
    expect((await asked).url()).toContain('limit=1');
  },
);

test.for(['pasted…', 'refused'])(
  'the token %s is not kept after its login has failed (needs chromium)',
  WITH_BROWSER,
  async (token) => {
    const page = await newPage();
    await page.goto(`${host().url}/settings`);
    await page.getByRole('button', { name: 'Log in' }).click();
    await page.getByRole('button', { name: 'with the token' }).click();
    await page.route('**/api/v1/session', (route) => route.fulfill({ status: 429 }));
    await page.getByLabel('Token of the operator').fill(token);
    await page.keyboard.press('Enter');
    expect.soft(await page.getByRole('alert').textContent()).not.toContain('does not answer');
    expect(await page.evaluate('JSON.stringify(sessionStorage)')).not.toContain(token);
  },
);
