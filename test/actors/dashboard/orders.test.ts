/** What an operator does on the page is neither done twice nor lost when its answer goes astray. */
import type { Page, Route } from 'playwright-core';
import { expect, test } from 'vitest';
import { IN_PROGRESS } from '#actors/api/client.ts';
import { PATIENCE_MS, visit, WITH_BROWSER } from './visit.ts';

const { host, newPage } = visit(3);

const ANN = { name: 'ann', role: 'operator', by: 'password', untilMs: null, logins: ['password'] };
const REFUSED = { status: 400, json: { code: 'bad-parameter', detail: 'that is no address' } };

const asOperator = async (): Promise<Page> => {
  const page = await newPage();
  page.setDefaultTimeout(PATIENCE_MS / 4);
  const paths = { '/orders/block': { post: {} } };
  await page.route('**/api/v1/session', (route) => route.fulfill({ json: ANN }));
  await page.route('**/api/v1/openapi.json', (route) => route.fulfill({ json: { paths } }));
  await page.goto(`${host().url}/enforcement`);
  return page;
};

const openForm = async (page: Page): Promise<void> => {
  await page.getByRole('button', { name: 'Block an address' }).click();
  await page.getByLabel('Reason').fill('a scanner');
};

/** Sends the open form, and returns its request before that is answered. */
const block = async (page: Page, target: string): Promise<Route> => {
  const sent = Promise.withResolvers<Route>();
  await page.route('**/api/v1/orders/block', sent.resolve, { times: 1 });
  await page.getByLabel('Addresses').fill(target);
  await page.getByRole('dialog').getByRole('button', { name: 'Block an address' }).click();
  return sent.promise;
};

test(
  'an order whose answer was lost is repeated with its key, and any other gets a new one (needs chromium)',
  WITH_BROWSER,
  async () => {
    const page = await asOperator();
    await openForm(page);
    const keys: (string | undefined)[] = [];
    const give = async (target: string, answer: object): Promise<void> => {
      const route = await block(page, target);
      keys.push(route.request().headers()['idempotency-key']);
      await route.fulfill(answer);
    };
    await give('192.0.2.1', REFUSED);
    await give('192.0.2.1', { status: 504 });
    await give('192.0.2.1', { status: 409, json: { detail: IN_PROGRESS } });
    await give('192.0.2.1', { status: 429 });
    await give('192.0.2.1', { status: 409, json: { detail: 'the validators have refused it' } });
    await give('192.0.2.1', { status: 502 });
    await give('192.0.2.2', { status: 503 });
    await give('192.0.2.2', { status: 502 });
    expect(keys.map((key) => keys.indexOf(key))).toEqual([0, 1, 1, 1, 1, 5, 6, 6]);
    await page.getByRole('alert').getByText('may have been carried out').waitFor();
  },
);

test(
  'a dialog that has turned into the opposite order does not send the key of the first (needs chromium)',
  WITH_BROWSER,
  async () => {
    const page = await asOperator();
    const paths = {
      '/runtime/actors/{path}/suspend': { post: {} },
      '/runtime/actors/{path}/resume': { post: {} },
    };
    const one = { name: 'one', path: 'one', kind: 'actor', state: 'running' };
    const figures = { thread: 0, restarts: 0, messages: 0, depth: 0, threadMemoryBytes: 1 };
    const keys: (string | undefined)[] = [];
    await page.route('**/session', (route) => route.fulfill({ json: { ...ANN, role: 'admin' } }));
    await page.route('**/openapi.json', (route) => route.fulfill({ json: { paths } }));
    await page.route('**/runtime/tree', (route) => route.fulfill({ json: { children: [one] } }));
    await page.route('**/runtime/actors', (route) => {
      const actors = [
        { ...one, ...figures, suspended: keys.length > 0, handledMs: { p50: 1, p99: 1 } },
      ];
      return route.fulfill({ json: { atMs: 1, actors, threads: [], residentBytes: 1 } });
    });
    await page.route('**/runtime/actors/one/*', (route) => {
      keys.push(route.request().headers()['idempotency-key']);
      return route.abort();
    });
    await page.goto(`${host().url}/actors`);
    await page.getByRole('button', { name: 'Suspend' }).click();
    const dialog = page.getByRole('dialog');
    await dialog.getByRole('button', { name: 'Suspend' }).click();
    await dialog.getByRole('alert').waitFor();
    await page.clock.runFor(5000);
    await dialog.getByRole('button', { name: 'Resume' }).click();
    await expect.poll(() => keys.length).toBe(2);
    expect(keys[1]).not.toBe(keys[0]);
  },
);

test(
  'a dialog that ends gives the focus back to its button (needs chromium)',
  WITH_BROWSER,
  async () => {
    const page = await asOperator();
    const focused = () => page.locator(':focus').allTextContents();
    await openForm(page);
    await page.getByRole('button', { name: 'Leave it' }).click();
    expect(await focused()).toEqual(['Block an address']);
    await openForm(page);
    await (await block(page, '192.0.2.1')).fulfill({ json: { ok: true } });
    await page.getByRole('status').getByText('Done.').waitFor();
    expect(await focused()).toEqual(['Block an address']);
  },
);

test(
  'an order that is refused after its dialog was closed says so (needs chromium)',
  WITH_BROWSER,
  async () => {
    const page = await asOperator();
    await openForm(page);
    const route = await block(page, 'nonsense');
    await page.getByRole('button', { name: 'Leave it' }).click();
    await route.fulfill(REFUSED);
    await page.getByRole('status').getByText(REFUSED.json.detail).waitFor();
  },
);

test('a logout that has failed says so (needs chromium)', WITH_BROWSER, async () => {
  const page = await asOperator();
  await page.route('**/api/v1/logout', (route) => route.abort());
  await page.getByRole('button', { name: 'Log out' }).click();
  expect(await page.getByRole('alert').textContent()).toContain('may still be logged in');
});
