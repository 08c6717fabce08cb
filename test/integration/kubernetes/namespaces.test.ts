/** One of two protected namespaces fails, and later works again. */
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { Backend } from '#actors/enforcer/backends/backend.ts';
import { reconcile } from '#actors/enforcer/backends/reconciliation.ts';
import type { Entry } from '#actors/enforcer/policies/registry.ts';
import type { Asked } from '#test/kit/kubernetes/server.ts';
import { entryOf } from '../firewall/backends.ts';
import { codes, reasonOf, type Setting, setting, WEB } from './setting.ts';

const [ATTACKER, OTHER] = ['203.0.113.7', '198.51.100.9'];
const now = (): number => Date.now();
const blocked = (ip: string, more = {}): Entry =>
  entryOf({ target: { ips: [ip], direction: 'ingress', ...more } });

let world: Setting;
let backend: Backend;
const deniedIn = (ip: string): readonly string[] =>
  ['shop', 'web'].filter((namespace) => !world.reaches(ip, { pod: { ...WEB, namespace } }));

beforeEach(async () => {
  world = await setting();
  world.api.cluster.namespaces.push('shop');
  backend = world.backend({ namespaces: ['shop', 'web'] });
});
afterEach(() => world.close());

const refuse = (isRefused: (asked: Asked) => boolean, status: number, message: string): void => {
  world.api.before = (asked) =>
    asked.namespace === 'shop' && isRefused(asked) ? { status, message } : undefined;
};
const isPatch = ({ verb }: Asked): boolean => verb === 'patch';

describe.each([
  ['is deleted', isPatch, 404, 'namespaces "shop" not found'],
  ['is being deleted', isPatch, 403, 'no content in shop because it is being terminated'],
  ['is over its quota', isPatch, 403, 'is forbidden: exceeded quota: objects'],
  ['has lost its RoleBinding', () => true, 403, 'forbidden'],
  ['hides its pods', ({ resource }: Asked) => resource === 'pods', 403, 'forbidden'],
])('while a namespace %s', (_, isRefused, status, message) => {
  beforeEach(() => refuse(isRefused, status, message));
  const named = [expect.stringMatching(/^policies can fail in namespace shop: /)];

  test('an agent starts, and names it before any policy has come', async () => {
    expect(await backend.probe()).toEqual({ ok: true, value: undefined });
    await backend.restore([], now());
    await backend.inspect(now());
    expect(backend.limitations()).toEqual(named);
  });

  test('the other is protected, no more is claimed, and it gets its policies when it returns', async () => {
    const [both, one] = [blocked(ATTACKER), blocked(OTHER, { namespace: 'web' })];
    const outcomes = await backend.change([both, one], [], now());
    expect([deniedIn(ATTACKER), deniedIn(OTHER)]).toEqual([['web'], ['web']]);
    expect(outcomes.map(({ ok }) => ok)).toEqual([false, true]);
    expect(reasonOf(outcomes[0])).toMatch(/^in namespace shop: /);
    const desired: Entry[] = [
      { ...both, status: 'failed' },
      { ...one, status: 'applied' },
    ];
    const found = await reconcile(backend, desired, now);
    expect(found).toMatchObject({ foreign: 0, outcomes: [{ ok: false }, { ok: true }] });
    expect(backend.limitations()).toEqual(named);
    world.api.before = () => undefined;
    const again = await reconcile(backend, desired, now);
    expect(codes(again.outcomes)).toEqual(['applied', 'applied']);
    expect(deniedIn(ATTACKER)).toEqual(['shop', 'web']);
    await backend.inspect(now());
    expect(backend.limitations()).toEqual([]);
  });

  test('a policy is repaired in the other, and expires there without counting as drift', async () => {
    const entry: Entry = { ...blocked(ATTACKER), status: 'failed' };
    await backend.change([entry], [], now());
    world.api.policies.clear();
    await reconcile(backend, [entry], now);
    expect(deniedIn(ATTACKER)).toEqual(['web']);
    expect(await reconcile(backend, [], () => entry.expiresMs)).toMatchObject({ foreign: 0 });
    expect(deniedIn(ATTACKER)).toEqual([]);
  });
});

test('a removal is not confirmed while the policy may remain in a namespace that cannot be read', async () => {
  const entry = blocked(ATTACKER);
  await backend.change([entry], [], now());
  refuse(() => true, 403, 'forbidden');
  expect(codes(await backend.change([], [entry.id], now()))).toEqual(['no-permission']);
  const fault = { reason: expect.stringContaining('in shop') };
  expect(await reconcile(backend, [], now)).toMatchObject({ isEqual: false, fault });
  expect(deniedIn(ATTACKER)).toEqual(['shop']);
  world.api.before = () => undefined;
  await reconcile(backend, [], now);
  expect(deniedIn(ATTACKER)).toEqual([]);
});

test('an allowance is not confirmed while the block that it ends may remain', async () => {
  await backend.change([blocked(ATTACKER)], [], now());
  const allowance = entryOf({ action: 'allow', target: { ips: [ATTACKER] } });
  refuse(() => true, 403, 'forbidden');
  expect(codes(await backend.change([allowance], [], now()))).toEqual(['no-permission']);
  world.api.token = 'another';
  world.api.before = () => undefined;
  expect(codes(await backend.change([allowance], [], now()))).toEqual(['not-authenticated']);
});

test('a policy that had no room does not displace one that is in force in the other namespace', async () => {
  refuse(() => true, 403, 'forbidden');
  const ips = Array.from({ length: 4 }, (_, k) => `100.64.0.${2 * k}`);
  const desired: Entry[] = [
    { ...blocked(OTHER, { ips }), status: 'failed', failedWith: 'not-enforceable' },
    { ...blocked(ATTACKER), status: 'failed', failedWith: 'no-permission' },
  ];
  const tight = world.backend({ namespaces: ['shop', 'web'], exceptionsMax: 4 });
  await tight.change([desired[1]!], [], now());
  const { outcomes } = await reconcile(tight, desired, now);
  expect(codes(outcomes)).toEqual(['not-enforceable', 'no-permission']);
  expect(deniedIn(ATTACKER)).toEqual(['web']);
});

test('another agent of the same name is noticed in the other namespace', async () => {
  refuse(() => true, 403, 'forbidden');
  await backend.restore([], now());
  await world.backend({ podLabels: { app: 'db' } }).restore([blocked(OTHER)], now());
  await backend.inspect(now());
  expect(backend.limitations().at(-1)).toMatch(/another agent .* namespace web/);
});
