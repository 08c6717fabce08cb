/** The page verifies a policy's proof with the browser's cryptography. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { checkPolicy, type ShownPolicy } from '#actors/dashboard/page/proof/check.ts';
import { crypto } from '#actors/dashboard/page/proof/crypto.ts';
import { pin, pinnedBy } from '#actors/dashboard/page/proof/pinned.ts';
import { provenPolicy, verifyCommitProof } from '#proto/commit-proof.ts';
import { scopeOf } from '#proto/policy-scope.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { FORGERIES, flipped, honest, trust } from '#test/kit/chain/proof-forgeries.ts';
import { visit, WITH_BROWSER } from './visit.ts';

const { host, newPage } = visit(0);

const SEED = 20_261_220;
const genesis = testGenesis();
const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');

const proven = verifyCommitProof(honest.bytes, trust, honest.claim);
if (!proven.ok) throw new Error(proven.error);
const { rule, action, targets, status, anomaly, committedMs, expiresMs, offence } = provenPolicy(
  proven.value,
);
const shown: ShownPolicy = {
  ...{ id: 'policy-1', action, targets, status, anomaly, committedMs, expiresMs, rule, offence },
  ...scopeOf(JSON.parse(rule).target),
  proof: { commitProof: { base64: base64(honest.bytes) } },
};
const withProof = (bytes: Uint8Array): ShownPolicy => ({
  ...shown,
  proof: { commitProof: { base64: base64(bytes) } },
});

test('a policy as the committee agreed on it is proven, with the names of those who signed', () => {
  const verdict = checkPolicy(shown, genesis, crypto);
  expect(verdict).toMatchObject({ kind: 'proven', height: 1 });
  const { validators } = genesis;
  if (verdict.kind !== 'proven') return;
  expect(verdict.validators).toBe(validators.length);
  expect(verdict.signers.length * 3).toBeGreaterThan(validators.length * 2);
  expect(validators.map(({ name }) => name)).toEqual(expect.arrayContaining([...verdict.signers]));
});

test('with any one byte of its proof changed it is not', () => {
  const property = fc.property(flipped, (bytes) => {
    expect(checkPolicy(withProof(bytes), genesis, crypto).kind).toBe('refuted');
  });
  fc.assert(property, { seed: SEED, numRuns: 20 });
});

test.each(Object.entries(FORGERIES))('a proof forged in its %s is refuted', (_, forgery) => {
  const { bytes, claim } = forgery;
  const told = {
    ...withProof(bytes),
    id: claim.policyId,
    rule: Buffer.from(claim.ruleData).toString(),
  };
  const ends = claim.action === 'remove' ? { status: 'removed' } : {};
  expect(checkPolicy({ ...told, ...ends }, genesis, crypto).kind).toBe('refuted');
});

test.each([
  ['action', { action: 'allow' }],
  ['targets', { targets: ['192.0.2.99'] }],
  ['direction', { direction: 'egress' as const }],
  ['ports', { ports: ['22'] }],
  ['protocols', { protocols: ['udp'] }],
  ['expiresMs', { expiresMs: expiresMs + 1 }],
  ['offence', { offence: offence + 1 }],
  ['rule', { rule: rule.replace('drop', 'allow') }],
])('a node that shows another %s than was agreed on is found out', (_, lie) => {
  expect(checkPolicy({ ...shown, ...lie }, genesis, crypto).kind).toBe('refuted');
});

test('what is no base64 is a damaged proof', () => {
  const told = { ...shown, proof: { commitProof: { base64: '***' } } };
  expect(checkPolicy(told, genesis, crypto)).toEqual({
    kind: 'refuted',
    why: 'the proof is damaged',
  });
});

test('a browser trusts the first genesis of a node, and another one only after a person has said so', () => {
  const kept = new Map<string, string>();
  const store = {
    getItem: (key: string) => kept.get(key) ?? null,
    setItem: (key: string, value: string) => void kept.set(key, value),
  };
  const first = pinnedBy(store, genesis, crypto);
  expect(first).toMatchObject({ kind: 'trusted', isFirst: true });
  expect(pinnedBy(store, genesis, crypto)).toMatchObject({ kind: 'trusted', isFirst: false });
  const other = pinnedBy(store, { ...genesis, chainId: 'other' }, crypto);
  if (other.kind !== 'another') throw new Error(other.kind);
  expect(other.pinned).toBe(first.kind === 'trusted' && first.sha256);
  pin(store, other.sha256);
  expect(pinnedBy(store, { ...genesis, chainId: 'other' }, crypto).kind).toBe('trusted');
  expect(pinnedBy(store, { chainId: 'x' }, crypto).kind).toBe('unreadable');
});

test(
  'the advice to compare a new genesis stays, and the clock causes no further checks (needs chromium)',
  WITH_BROWSER,
  async () => {
    const page = await newPage();
    const json = { ...shown, acks: [], enforcement: null };
    await page.route('**/api/v1/policies/*', (route) => route.fulfill({ json }));
    await page.route('**/api/v1/genesis', (route) => route.fulfill({ json: { genesis } }));
    await page.goto(`${host().url}/enforcement/${shown.id}`);
    const note = page.getByText('Your browser checked');
    await note.waitFor();
    // Each check begins by decoding the proof.
    await page.evaluate(
      'checks = 0; decode = atob; void (atob = (text) => (checks++, decode(text)))',
    );
    await page.clock.runFor(3000);
    expect.soft(await note.textContent()).toContain('for the first time');
    expect(await page.evaluate('checks')).toBe(0);
  },
);
