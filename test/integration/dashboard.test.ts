/** The dashboard of a running node, tested in a browser. */
import { rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { barriersOn, hasBrowser, openBrowser } from '#test/kit/api/browser.ts';
import { freshFolder } from '#test/kit/chain/executor-host.ts';
import { FEW_THREADS, ONE_DETECTION_THREAD } from '#test/kit/node/few-threads.ts';
import {
  LITTLE_TRAFFIC,
  type LocalNode,
  sourceSet,
  startLocal,
} from '#test/kit/node/local-node.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';

const TOKEN = 'b'.repeat(64);
const dataDir = freshFolder();
let node: LocalNode;
let browser: Browser;
let page: Page;
/** The page of an incident that has been answered. */
let incident: string;
const faults: string[] = [];

const at = (view: string): string => `http://127.0.0.1:${node.apiPort}${view}`;

beforeAll(async () => {
  if (!hasBrowser) return;
  const tokenFile = path.join(dataDir, 'operator.token');
  writeFileSync(tokenFile, TOKEN, { mode: 0o600 });
  node = await startLocal(dataDir, [
    ...ONE_DETECTION_THREAD,
    LITTLE_TRAFFIC,
    `api.config.operatorTokenFile=${tokenFile}`,
    // Every policy after the first waits for an operator's approval.
    'enforcer.config.activeMax=1',
    'detection.telemetry.config.source.attackPauseS=5',
  ]);
  browser = await openBrowser();
  page = await browser.newPage();
  page.setDefaultTimeout(PATIENCE_MS);
  page.on('console', (message) => message.type() === 'error' && faults.push(message.text()));
  page.on('pageerror', (fault) => faults.push(String(fault)));
  // Chromium is silent about a violation that a script catches; Firefox reports it as an error.
  await page.addInitScript(
    "addEventListener('securitypolicyviolation', (event) => { window.violation = event.blockedURI; })",
  );
}, PATIENCE_MS * 3);
afterAll(async () => {
  await browser?.close();
  await node?.system.stop();
  rmSync(dataDir, { recursive: true, force: true });
});

test.skipIf(!hasBrowser)(
  'an attack appears on the open page, and one click away are its reasons and its proof (needs chromium)',
  async () => {
    await page.goto(at('/'));
    // A placeholder page is served until the dashboard has been built.
    await page.getByRole('navigation').waitFor();
    await page.evaluate('window.isTheSame = true');
    const said = (): Promise<string | null> => page.locator('h1').textContent();
    // The agent may answer a little later than the detector.
    await expect
      .poll(said, { timeout: PATIENCE_MS })
      .toMatch(
        /attacks? (?:is|are) under way.*Nothing is blocked: the firewall agent of this node only watches/,
      );
    const answered = page.locator('tr', { hasText: 'only watched' }).getByRole('link').first();
    await answered.click();
    await page.getByText(/^proven/).waitFor();
    expect(await page.evaluate('window.violation')).toBeUndefined();
    incident = new URL(page.url()).pathname;
    expect(await page.evaluate('window.isTheSame')).toBe(true);
    // The reasons may come later than the proof.
    await expect.poll(() => page.locator('main').textContent()).toMatch(/% was needed/);
    await page.getByRole('img', { name: /^Packets a second: / }).waitFor();
  },
);

test.skipIf(!hasBrowser)(
  'with one byte of the proof changed on the way the page says so (needs chromium)',
  async () => {
    await page.route('**/api/v1/policies/*', async (route) => {
      const response = await route.fetch();
      const policy = (await response.json()) as { proof: { commitProof: { base64: string } } };
      const bytes = Buffer.from(policy.proof.commitProof.base64, 'base64');
      bytes[bytes.length >> 1]! ^= 1;
      policy.proof.commitProof.base64 = bytes.toString('base64');
      await route.fulfill({ response, json: policy });
    });
    await page.reload();
    await page.getByRole('alert').filter({ hasText: 'Do not trust what stands here' }).waitFor();
    await page.unroute('**/api/v1/policies/*');
  },
);

test.skipIf(!hasBrowser)(
  'nothing on any page is closed to some of its readers, and a viewer is offered nothing (needs chromium)',
  async () => {
    const views = [
      '/',
      '/incidents',
      incident,
      '/enforcement',
      '/actors',
      '/committee',
      '/audit',
      '/settings',
    ];
    for (const view of views) {
      await page.goto(at(view));
      await page.getByText(/^live,/).waitFor();
      await page.getByRole('heading', { level: 1 }).waitFor();
      await page.waitForLoadState('load');
      for (const [colorScheme, what] of [
        ['light', 'everything'],
        ['dark', 'colours'],
      ] as const) {
        await page.emulateMedia({ colorScheme });
        expect([view, colorScheme, await barriersOn(page, what)]).toEqual([view, colorScheme, []]);
      }
      const offered = page.getByRole('button', {
        name: /Take back|brake|Suspend|Restart|Extend|It was|address|Approve|Refuse|through/,
      });
      expect([view, await offered.count()]).toEqual([view, 0]);
    }
  },
);

test.skipIf(!hasBrowser)(
  'whoever has the token may suspend an actor and let it go on (needs chromium)',
  async () => {
    await page.goto(at('/actors'));
    await page.getByRole('button', { name: 'Log in' }).click();
    await page.getByLabel('Token of the operator').fill('wrong');
    await page.getByRole('dialog').getByRole('button', { name: 'Log in' }).click();
    await page.getByText('That is not the token of this node.').waitFor();
    await page.getByLabel('Token of the operator').fill(TOKEN);
    await page.getByRole('dialog').getByRole('button', { name: 'Log in' }).click();
    const math = page.getByRole('row', { name: /^math / });
    await math.getByRole('button', { name: 'Suspend' }).click();
    await page.getByRole('dialog').getByRole('button', { name: 'Suspend' }).click();
    await page.getByRole('heading', { level: 1, name: /^1 of \d+ actors do not run/ }).waitFor();
    await math.getByRole('button', { name: 'Resume' }).click();
    await page.getByRole('dialog').getByRole('button', { name: 'Resume' }).click();
    await page.getByRole('heading', { level: 1, name: /^All \d+ actors run/ }).waitFor();
  },
);

test.skipIf(!hasBrowser)(
  'what the operator says of an incident stands on its page (needs chromium)',
  async () => {
    await page.goto(at(incident));
    const said = page.getByRole('region', { name: 'Was it right?' });
    await said.getByText('Nobody has said yet.').waitFor();
    await said.getByRole('button', { name: 'It was wrong' }).click();
    await page.getByLabel('Reason, for the record').fill('the new <b>print</b> server');
    await page.getByRole('dialog').getByRole('button', { name: 'It was wrong' }).click();
    await said
      .getByText(/^It was wrong, says operator, .*: the new <b>print<\/b> server$/)
      .waitFor();
    expect(await said.getByRole('button').count()).toBe(2);
  },
);

test.skipIf(!hasBrowser)(
  'a block that the operator takes back is gone, and the audit log has the order (needs chromium)',
  async () => {
    await page.goto(at(incident));
    const policy = page.getByRole('region', { name: /^(?:Drop|Limit|Reject) / });
    // If the agent is holding the policy back, the button for the same action is labelled "Refuse".
    const name = /^(?:Take back the block|Refuse)$/;
    await policy.getByRole('button', { name }).click();
    await page.getByLabel('Reason, for the record').fill('that is our own scanner');
    await page.getByRole('dialog').getByRole('button', { name }).click();
    await policy.getByText('taken back', { exact: true }).waitFor();
    expect(await policy.getByRole('button').count()).toBe(0);
    await page.getByRole('link', { name: 'Audit' }).click();
    const entry = page.getByRole('row', { name: /that is our own scanner/ });
    expect(await entry.textContent()).toMatch(/operator.*POST \/policies\/:id\/remove.*done/);
  },
);

test.skipIf(!hasBrowser)(
  'the operator approves a policy that an agent holds back, and refuses another (needs chromium)',
  async () => {
    await page.goto(at('/'));
    const waits = page.getByRole('region', { name: 'Waits for you' });
    for (const [word, fate] of [
      ['Approve', 'only watched'],
      ['Refuse', 'taken back'],
    ] as const) {
      const path = await waits.locator('a[href^="/enforcement/"]').first().getAttribute('href');
      const link = page.locator(`a[href="${path}"]`);
      await waits
        .locator('li > div')
        .filter({ has: link })
        .getByRole('button', { name: word })
        .click();
      await page.getByLabel('Reason, for the record').fill('I know who that is');
      await page.getByRole('dialog').getByRole('button', { name: word }).click();
      await waits.locator(link).waitFor({ state: 'detached' });
      await page.goto(at(path!));
      await page
        .getByRole('region', { name: /^(?:Drop|Limit|Reject) / })
        .getByText(fate)
        .waitFor();
      await page.goBack();
    }
    // No test after this one needs another attack.
    await node.system.inside.suspend('detection.telemetry');
  },
);

test.skipIf(!hasBrowser)('a pulled brake says why, and until when (needs chromium)', async () => {
  await page.goto(at('/enforcement'));
  await page.getByRole('button', { name: 'Pull the brake' }).click();
  await page.getByLabel('Reason, for the record').fill('a lockout');
  await page.getByRole('dialog').getByRole('button', { name: 'Pull the brake' }).click();
  const agent = page.getByRole('region', { name: 'The agent of this node' });
  await agent.getByText('The brake is on, so nothing is enforced. a lockout').waitFor();
  expect(await agent.textContent()).toMatch(
    /Pulled by API token from 127\.0\.0\.1 at [^.]+\. It ends by itself at [^.]+, in (?:29|30) min\./,
  );
  await agent.getByRole('button', { name: 'Release the brake' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Release the brake' }).click();
  await agent.getByRole('button', { name: 'Pull the brake' }).waitFor();
});

test.skipIf(!hasBrowser)('the operator blocks a network by hand (needs chromium)', async () => {
  await page.goto(at('/enforcement?find=198.51.100.0'));
  await page.getByRole('button', { name: 'Block an address' }).click();
  const dialog = page.getByRole('dialog');
  await dialog.getByLabel('Addresses or networks').fill('198.51.100.300');
  await dialog.getByLabel('Reason, for the record').fill('the partner is under attack');
  await dialog.getByRole('button', { name: 'Block an address' }).click();
  await dialog.getByRole('alert').filter({ hasText: '198.51.100.300' }).waitFor();
  await dialog.getByLabel('Addresses or networks').fill('198.51.100.0/28, 198.51.100.64/28');
  await dialog.locator('select').selectOption('a day');
  await dialog.getByRole('button', { name: 'Block an address' }).click();
  await page.getByRole('row', { name: /Drop.*198\.51\.100\.0\/28/ }).waitFor();
});

test.skipIf(!hasBrowser)(
  'no page breaks a rule of its own server or throws, and all say when the node is gone and go on when it is back (needs chromium)',
  async () => {
    // What the node has refused, or did not know yet, is no fault of the page.
    expect(faults.filter((text) => !/status of (?:400|401|403|404|503)/.test(text))).toEqual([]);
    // This tab has not loaded the scripts of the other pages, and cannot load them once the node has stopped.
    const first = await browser.newPage();
    first.setDefaultTimeout(PATIENCE_MS);
    await first.goto(at('/'));
    await first.getByRole('heading', { level: 1 }).waitFor();
    await node.system.stop();
    await page.getByText(/The node has not answered since/).waitFor();
    await first.getByRole('link', { name: 'Committee' }).click();
    await first.getByText('This page could not be shown.').waitFor();
    // The navigation is still shown.
    expect(await first.getByRole('link', { name: 'Now' }).isVisible()).toBe(true);
    // The page recovers without a reload when the node is back.
    await page.evaluate('window.isTheSame = true');
    const port = `api.config.port=${node.apiPort}`;
    node = await startLocal(dataDir, [...FEW_THREADS, ...sourceSet('none'), port], {
      hasSql: false,
    });
    await page.getByText(/^live,/).waitFor();
    expect(await page.evaluate('window.isTheSame')).toBe(true);
  },
);
