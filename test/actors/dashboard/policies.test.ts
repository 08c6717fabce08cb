/** What the page says of policies as they grow in number, end and are extended. */
import type { Page } from 'playwright-core';
import { expect, test } from 'vitest';
import { attacksOf } from '#actors/dashboard/page/words/attacks.ts';
import { gotoLive } from '#test/kit/api/browser.ts';
import { policyAt, reportAt } from '#test/kit/api/page-host.ts';
import { payloadOf } from '#test/kit/chain/messages.ts';
import { PATIENCE_MS, visit, WITH_BROWSER } from './visit.ts';

const { host, newPage, tellOverview } = visit(500);

const answer = (page: Page, path: string, json: object) =>
  page.route(`**/api/v1${path}`, (route) => route.fulfill({ json }));

test.for(['removed', 'expired'])(
  'the table notices a policy that is %s (needs chromium)',
  WITH_BROWSER,
  async (end) => {
    const page = await newPage();
    let policy = policyAt(0, Date.now());
    await page.route('**/api/v1/policies?*', (route) => {
      const policies = policy.active || !route.request().url().includes('active=') ? [policy] : [];
      return route.fulfill({
        json: { policies, activeInState: Number(policy.active), next: null },
      });
    });
    await gotoLive(page, `${host().url}/enforcement?state=active`);
    await page.getByText('1 policy shown.').waitFor();
    if (end === 'removed') {
      policy = { ...policy, active: false, status: end };
      for (let second = 0; second < 6; second += 1) host().tell({ policies: 501 });
    } else {
      // No counter changes on expiry, so the page has to notice it by its clock.
      await page.route('**/api/v1/{live,dashboard/overview}', (route) => route.abort());
      await page.clock.fastForward(2 * policy.ttlS * 1000);
    }
    await page.getByText('0 policies shown.').waitFor();
    // The state counts an expired policy until the next block, which a quiet chain does not make.
    expect(await page.getByText('The committee has agreed').textContent()).toContain('0 policies');
  },
);

test.for(['/', '/incidents', '/incidents/anomaly-450'])(
  '%s finds the policy of an attack behind hundreds of newer ones (needs chromium)',
  WITH_BROWSER,
  async (view) => {
    const page = await newPage();
    const report = { ...reportAt(450, 0), detectedAtMs: Date.now() };
    await answer(page, '/anomalies?*', { anomalies: [report], total: 1, next: null });
    await answer(page, `/anomalies/${report.id}`, report);
    await page.goto(host().url + view);
    const chip = page.locator('.chip', { hasText: /no policy|answered/ }).first();
    expect(await chip.textContent()).toBe('answered');
  },
);

test(
  'an incident notices that its policy has expired on a quiet chain (needs chromium)',
  WITH_BROWSER,
  async () => {
    const page = await newPage();
    const policy = { ...policyAt(0, Date.now()), enforcement: null };
    await answer(page, '/policies?*', { policies: [policy], activeInState: 1, next: null });
    const anomalies = [reportAt(0, Date.now())];
    await answer(page, '/anomalies?*', { anomalies, total: 1, next: null });
    await gotoLive(page, `${host().url}/incidents`);
    await page.getByText('agreed, not in force yet').waitFor();
    await tellOverview(page, { atMs: policy.expiresMs + 60_000 });
    await page.getByText('Nothing is under attack.').waitFor();
    expect(await page.locator('td .chip').textContent()).toBe('no policy in force');
  },
);

test.for([
  [48, 168, 72],
  [160, 168, 168],
  [1, 6, 6],
] as const)(
  'with %i hours left of at most %i, an extension orders %i (needs chromium)',
  WITH_BROWSER,
  async ([leftH, longestH, orderedH]) => {
    const page = await newPage();
    const { atMs } = await (
      await page.request.get(`${host().url}/api/v1/dashboard/overview`)
    ).json();
    const policy = { ...policyAt(0, atMs), expiresMs: atMs + leftH * 3_600_000 };
    await answer(page, '/session', { name: 'ann', role: 'operator', untilMs: null, logins: [] });
    await answer(page, '/openapi.json', { paths: { '/policies/{id}/extend': { post: {} } } });
    await answer(page, '/genesis', {
      genesis: { parameters: { ttlLadderS: [60, longestH * 3600] } },
    });
    await answer(page, `/policies/${policy.id}`, { ...policy, acks: [], rule: '{}' });
    await page.goto(`${host().url}/enforcement/${policy.id}`);
    await page.getByRole('button', { name: 'Extend' }).click();
    await page.getByLabel('Reason, for the record').fill('it goes on');
    const sent = page.waitForRequest('**/extend');
    await page.getByRole('dialog').getByRole('button', { name: 'Extend' }).click();
    expect((await sent).postDataJSON().forS / 3600).toBeCloseTo(orderedH, 1);
  },
);

test('a removed policy has ended when it was removed (needs chromium)', WITH_BROWSER, async () => {
  const page = await newPage();
  const policy = { ...policyAt(9, Date.now()), active: false, status: 'removed' };
  await answer(page, '/policies?*', { policies: [policy], activeInState: 0, next: null });
  await answer(page, `/policies/${policy.id}`, { ...policy, acks: [], rule: '{}' });
  await page.goto(`${host().url}/enforcement`);
  const removedAt = new Date(policy.committedMs).toISOString();
  expect.soft(await page.locator('td time').last().getAttribute('datetime')).toBe(removedAt);
  await page.getByRole('link', { name: policy.targets[0]! }).click();
  expect(await page.locator('dt', { hasText: /^End/ }).textContent()).toBe('Ended');
});

test(
  'a policy for some ports names them, and is found by them (needs chromium)',
  WITH_BROWSER,
  async () => {
    const page = await newPage();
    const policy = { ...policyAt(9, Date.now()), ports: ['22'], protocols: ['tcp'] };
    await answer(page, '/policies?*', { policies: [policy], activeInState: 1, next: null });
    await page.goto(`${host().url}/enforcement?find=tcp+port+22`);
    expect(await page.getByText(/[01] polic\w+ shown\./).textContent()).toBe('1 policy shown.');
    const link = page.getByRole('link', { name: policy.targets[0]! });
    expect(await link.textContent()).toBe(`Drop ${policy.targets[0]} tcp port 22`);
  },
);

test('missing traffic is not blamed on age alone (needs chromium)', WITH_BROWSER, async () => {
  const page = await newPage();
  const report = reportAt(0, Date.now());
  const source = { address: report.srcIp, packets: [null], flows: [null] };
  const traffic = {
    stepMs: 10_000,
    fromMs: report.detectedAtMs,
    source,
    target: null,
    stopped: null,
  };
  await answer(page, `/anomalies/${report.id}`, report);
  await answer(page, '/anomalies/*/traffic*', traffic);
  await page.goto(`${host().url}/incidents/${report.id}`);
  expect(await page.getByText('has kept nothing').textContent()).toContain('restart');
});

test(
  'a confidence below the score of the engines is explained (needs chromium)',
  WITH_BROWSER,
  async () => {
    const page = await newPage();
    const report = { ...reportAt(0, Date.now()), confidence: 0.75 };
    const payload = payloadOf({
      ...{ type: 'dos', confidence: 0.75, thresholds: { confidence: 0.9, ceiling: 0.75 } },
      engines: [{ engine: 'rules', score: 0.97, confidence: 1, weight: 1, reasons: [] }],
    });
    const chain = {
      height: 1,
      committedMs: null,
      evidence: null,
      policy: null,
      suppressed: '',
      missing: [],
    };
    await answer(page, `/anomalies/${report.id}`, { ...report, chain: { ...chain, payload } });
    await page.goto(`${host().url}/incidents/${report.id}`);
    expect(await page.getByText('was needed to report it').textContent()).toMatch(
      /^The engines score 0\.97; 0\.9 was needed to report it\. The confidence is only 0\.75, because/,
    );
  },
);

/** Makes the page poll for the node's overview, and changes what that says of the agent. */
const withAgent = async (page: Page, change: (agent: object) => object): Promise<void> => {
  await page.route('**/api/v1/live', (route) => route.abort());
  await page.route('**/api/v1/dashboard/overview', async (route) => {
    const overview = (await (await fetch(route.request().url())).json()) as { enforcement: object };
    await route.fulfill({ json: { ...overview, ...change(overview.enforcement) } });
  });
};

test(
  'a node without an agent does not say that a policy is not in force, but one with a silent agent does (needs chromium)',
  WITH_BROWSER,
  async () => {
    const page = await newPage();
    const stalled: string[] = [];
    await withAgent(page, () => ({ enforcement: null, stalled }));
    const policies = [{ ...policyAt(0, Date.now()), enforcement: null }];
    await answer(page, '/policies?*', { policies, activeInState: 1, next: null });
    const anomalies = [reportAt(0, Date.now())];
    await answer(page, '/anomalies?*', { anomalies, total: 1, next: null });
    await page.goto(host().url);
    await page.getByLabel('The gravest attack').getByText('agreed by the committee').waitFor();
    const said = await page.getByLabel('The gravest attack').textContent();
    expect(said).not.toMatch(/not in force|not yet/);
    stalled.push('enforcement');
    await page.clock.fastForward(3000);
    await page.getByText('The firewall agent does not answer').first().waitFor();
    expect(await page.getByLabel('The gravest attack').textContent()).toContain('not in force');
  },
);

test(
  'the packets of known clients follow those that were stopped (needs chromium)',
  WITH_BROWSER,
  async () => {
    const page = await newPage();
    let knownPackets = 7;
    await withAgent(page, (agent) => ({
      enforcement: { ...agent, packets: { drop: 10 * knownPackets } },
    }));
    const policy = policyAt(0, Date.now());
    await page.route('**/api/v1/policies?*', (route) => {
      const policies = [{ ...policy, enforcement: { ...policy.enforcement, knownPackets } }];
      return route.fulfill({ json: { policies, activeInState: 1, next: null } });
    });
    await page.goto(`${host().url}/enforcement`);
    await page.getByText('7 packets').waitFor();
    knownPackets = 9;
    const look = async (): Promise<string | null> => {
      await page.clock.fastForward(3000);
      return page.locator('dt:text("from known clients") + dd').textContent();
    };
    await expect.poll(look, { timeout: PATIENCE_MS / 2 }).toBe('9 packets');
  },
);

test(
  'a held policy is offered for approval behind a page of newer ones (needs chromium)',
  WITH_BROWSER,
  async () => {
    const page = await newPage();
    await withAgent(page, (agent) => ({
      enforcement: { ...agent, byStatus: { applied: 1, held: 1 } },
    }));
    const [newer, older] = [policyAt(0, Date.now()), policyAt(1, Date.now())];
    const held = { ...older, enforcement: { ...older.enforcement, status: 'held' } };
    const next = '/policies?active=true&before=1';
    await answer(page, '/anomalies?*', { anomalies: [], total: 0, next: null });
    await answer(page, '/policies?*', { policies: [newer], activeInState: 2, next });
    await answer(page, '/policies?*before=1', { policies: [held], activeInState: 2, next: null });
    await page.goto(host().url);
    const waits = page.getByRole('region', { name: 'Waits for you' });
    await waits.getByText('1 policy waits').waitFor();
    await waits.getByRole('link', { name: held.targets[0]! }).waitFor();
  },
);

test('the limit on a victim does not answer the flood of an allowed source', () => {
  const flood = reportAt(0, 0);
  const limit = { ...policyAt(0, 0), action: 'rate_limit', targets: [flood.dstIp] };
  const allow = { ...policyAt(0, 0), action: 'allow', anomaly: '' };
  const allowances = [allow, { ...allow, active: false }, { ...allow, targets: ['10.9.9.9'] }];
  const states = allowances.map((one) => attacksOf([flood], [limit, one])[0]!.state);
  expect(states).toEqual(['open', 'enforced', 'enforced']);
});

test('a policy that the agent has ended is not said to be on its way', () => {
  const policy = { ...policyAt(0, 0), enforcement: { status: 'removed', reason: 'allowed' } };
  expect(attacksOf([reportAt(0, 0)], [policy])[0]!.state).toBe('open');
});

test(
  'a policy is found by an id with reserved characters (needs chromium)',
  WITH_BROWSER,
  async () => {
    const page = await newPage();
    const id = encodeURIComponent('soar:10.0.0.0/24 #7');
    const asked = page.waitForRequest('**/api/v1/policies/*');
    await page.goto(`${host().url}/enforcement/${id}`);
    expect((await asked).url().split('/').at(-1)).toBe(id);
  },
);

test('an order in a block links to its policy only (needs chromium)', WITH_BROWSER, async () => {
  const page = await newPage();
  await answer(page, '/blocks/1', {
    header: { height: 1, view: 1, proposerId: 'v1', timeMs: 0 },
    proof: { signers: [] },
    transactions: [{ id: 'tx', kind: 'policy', bytes: 1 }],
    receipts: [{ id: 'message', status: 'applied', policyId: 'a/b', suppressed: '' }],
  });
  await page.goto(`${host().url}/committee/blocks/1`);
  expect(await page.locator('td a').first().getAttribute('href')).toBe('/enforcement/a%2Fb');
});
