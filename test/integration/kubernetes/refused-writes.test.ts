/** An API server that keeps refusing some writes, as a quota, a webhook or a missing permission does. */
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { Backend } from '#actors/enforcer/backends/backend.ts';
import { reconcile } from '#actors/enforcer/backends/reconciliation.ts';
import type { Entry } from '#actors/enforcer/policies/registry.ts';
import type { Asked } from '#test/kit/kubernetes/server.ts';
import { bring, entryOf, manyHosts } from '../firewall/backends.ts';
import { codes, reasonOf, type Setting, setting, stranger } from './setting.ts';

const [ENDED, KEPT, REFUSED, LATER] = ['203.0.113.7', '2001:db8::8', '192.0.2.9', '198.51.100.9'];
const now = (): number => Date.now();
const blocked = (ip: string): Entry => entryOf({ target: { ips: [ip], direction: 'ingress' } });
const having = (status: Entry['status'], entry: Entry): Entry => ({ ...entry, status });

let world: Setting;
let backend: Backend;
let ended: Entry;
let kept: Entry;
const agent = (): Backend => world.backend({ namespaces: ['shop', 'web'] });
const denied = (): readonly string[] =>
  [ENDED, KEPT, REFUSED, LATER].filter((ip) => !world.reaches(ip));

beforeEach(async () => {
  world = await setting();
  world.api.cluster.namespaces.push('shop');
  backend = agent();
  [ended, kept] = [having('applied', blocked(ENDED)), having('applied', blocked(KEPT))];
  await bring(backend, ended, kept);
});
afterEach(() => world.close());

describe.each([
  ['a quota', 403, 'no-permission', ({ name }: Asked) => !world.names().includes(name)],
  ['a webhook', 400, 'rejected', ({ body }: Asked) => body.includes(REFUSED)],
  ['a broken webhook', 500, 'unreachable', ({ body }: Asked) => body.includes(REFUSED)],
])('while %s refuses one policy', (_, status, code, isRefused) => {
  const refused = having('failed', entryOf({ target: { ips: [REFUSED] }, ttlMs: 3_600_000 }));
  beforeEach(async () => {
    world.api.before = (asked) =>
      asked.verb === 'patch' && isRefused(asked) ? { status } : undefined;
    expect(codes(await backend.change([refused], [], now()))).toEqual([code]);
  });

  test('other policies begin and end', async () => {
    const outcomes = await backend.change([blocked(LATER)], [ended.id], now());
    expect(codes(outcomes)).toEqual(['applied', 'applied']);
    expect(denied()).toEqual([KEPT, LATER]);
  });

  test('a policy ends in the same batch', async () => {
    expect(codes(await backend.change([refused], [ended.id], now()))).toEqual([code, 'applied']);
    expect(denied()).toEqual([KEPT]);
  });

  test('a comparison finds the others in force, and writes it once the server agrees', async () => {
    const found = await reconcile(backend, [ended, kept, refused], now);
    expect(codes(found.outcomes)).toEqual(['applied', 'applied', code]);
    expect(found).toMatchObject({ foreign: 0, missing: [refused], isEqual: true });
    world.api.before = () => undefined;
    await reconcile(backend, [ended, kept, refused], now);
    expect(denied()).toEqual([ENDED, KEPT, REFUSED]);
  });

  test('a restart removes what has ended, and keeps what is in force though it counts as failed', async () => {
    const outcomes = await agent().restore([having('failed', kept), refused], now());
    expect(codes(outcomes)).toEqual(['applied', code]);
    expect(denied()).toEqual([KEPT]);
  });
});

test('policies that are spread over several objects stay in force when a write is refused', async () => {
  const spread = { clusterNetworks: ['10.244.0.0/16'] };
  const [first, ...rest] = manyHosts(1100);
  await world.backend(spread).restore([first!, ...rest], now());
  world.api.before = ({ body }) => (body.includes(REFUSED) ? { status: 400 } : undefined);
  const outcomes = await world.backend(spread).restore([blocked(REFUSED), ...rest], now());
  expect(codes(outcomes)).toEqual(['rejected', ...rest.map(() => 'applied')]);
  expect(world.reaches(first!.rule.target.ips![0]!)).toBe(true);
  expect(
    rest.filter(({ rule }, k) => k % 100 === 0 && world.reaches(rule.target.ips![0]!)),
  ).toEqual([]);
});

/** These policies have so many ports that seven of them fill one object. */
const heavy = (...ips: readonly string[]): readonly Entry[] => {
  const ports = Array.from({ length: 64 }, (_, k) => 80 + 2 * k);
  return ips.map((ip) => entryOf({ target: { ips: [ip], ports, direction: 'ingress' } }));
};
const hostsOf = (network: string, count: number): readonly string[] =>
  Array.from({ length: count }, (_, k) => `${network}.${2 * k}`);
const FRIENDS = ['198.18.0.1', '100.64.0.1', '100.64.1.1'];

const limitObjects = (max: number): void => {
  world.api.before = ({ verb, name }) =>
    verb === 'patch' && !world.names().includes(name) && world.names().length >= max
      ? { status: 403 }
      : undefined;
};

describe('with policies that need several objects', () => {
  const [lower, upper] = [hostsOf('100.64.0', 6), hostsOf('100.64.1', 5)];
  const deniedOf = (ips: readonly string[]) => ips.filter((ip) => !world.reaches(ip));
  beforeEach(() => {
    world.api.policies.clear();
    backend = world.backend();
  });

  test('policies end under a full quota, although the rest would be spread over other objects', async () => {
    const entries = heavy(...lower, ...upper);
    await bring(backend, ...entries);
    limitObjects(world.names().length);
    const cut: string[] = [];
    world.api.policies.onChange(() => cut.push(...deniedOf(FRIENDS)));
    const outcomes = await backend.change([], [entries[0]!.id, entries[1]!.id], now());
    expect(codes(outcomes)).toEqual(['applied', 'applied']);
    expect(deniedOf([...lower, ...upper])).toEqual([...lower.slice(2), ...upper]);
    expect(cut).toEqual([]);
  });

  test('nothing stays of a batch when the quota has room for only some of its objects', async () => {
    await bring(backend, kept, ended);
    limitObjects(2);
    const ips = [...lower, ...upper, ...hostsOf('100.64.2', 6)];
    const outcomes = await backend.change(heavy(...ips), [ended.id], now());
    expect(codes(outcomes)).toEqual([...ips.map(() => 'no-permission'), 'applied']);
    expect(deniedOf([...ips, KEPT, ENDED, ...FRIENDS])).toEqual([KEPT]);
    expect(world.names()).toHaveLength(1);
  });

  test('a refused policy does not keep everybody shut out after somebody has deleted the base', async () => {
    const entries = heavy(...lower, ...upper).map((entry) => having('applied', entry));
    await bring(backend, ...entries);
    const refused = having('failed', blocked(REFUSED));
    world.api.before = ({ body }) => (body.includes(REFUSED) ? { status: 400 } : undefined);
    await backend.change([refused], [], now());
    world.api.policies.remove('web', world.names()[0]!);
    await reconcile(backend, [...entries, refused], now);
    expect(deniedOf([...FRIENDS, ...lower])).toEqual(lower);
  });
});

test.each([
  ['written', ({ verb }: Asked) => verb === 'list'],
  ['read', () => false],
])('a policy ends in the other namespaces when one may no longer be %s', async (_, may) => {
  world.api.may = (asked) => asked.namespace !== 'shop' || may(asked);
  const outcomes = await backend.change([blocked(LATER)], [ended.id], now());
  expect(codes(outcomes)).toEqual(['no-permission', 'no-permission']);
  expect(denied()).toEqual([KEPT, LATER]);
  expect(codes(await agent().restore([], now()))).toEqual([]);
  expect(denied()).toEqual([]);
});

test('a comparison that cannot read one namespace ends a failed policy in the others', async () => {
  // A write that fails makes the policy count as failed, although it is in force.
  world.api.may = ({ namespace }) => namespace !== 'shop';
  const short = { ...ended, expiresMs: now() + 30_000 };
  expect(codes(await backend.change([short], [], now()))).toEqual(['no-permission']);
  expect(denied()).toEqual([ENDED, KEPT]);
  const found = await reconcile(backend, [kept], () => short.expiresMs);
  expect(found.fault).toMatchObject({ code: 'no-permission' });
  expect(denied()).toEqual([KEPT]);
});

test('the brake clears the other namespaces when one of them may no longer be read', async () => {
  // The RoleBinding of a namespace is deleted with the namespace.
  world.api.may = ({ namespace }) => namespace !== 'shop';
  const reason = expect.stringMatching(/grant it.*namespace has been deleted/);
  expect(await backend.clear()).toMatchObject({ error: { code: 'no-permission', reason } });
  expect(denied()).toEqual([]);
});

test('a namespace that is not there is named', async () => {
  const probed = await world.backend({ namespaces: ['nowhere'] }).probe();
  expect(probed).toMatchObject({ ok: false, error: { code: 'rejected' } });
  expect(JSON.stringify(probed)).toMatch(/namespace nowhere is not there.*kubernetes\.namespaces/);
});

describe('while one namespace cannot be read', () => {
  beforeEach(() => {
    // The policies of plugins are granted for the whole cluster.
    world.api.may = ({ namespace, resource }) =>
      namespace !== 'shop' || resource.startsWith('crd.');
  });

  test("ours gives way to somebody else's NetworkPolicy in another, in that direction only", async () => {
    const outward = entryOf({ target: { ips: [LATER], direction: 'egress' } });
    await bring(world.backend(), kept, outward);
    await backend.change([outward], [], now());
    const closed = stranger({ podSelector: {}, policyTypes: ['Ingress'] });
    world.api.policies.put('web', 'default-deny', closed, 'kubectl');
    await reconcile(backend, [ended, kept, outward], now);
    expect(denied()).toEqual([ENDED, KEPT, REFUSED, LATER]);
    expect(world.reaches(LATER, { direction: 'out' })).toBe(false);
  });

  test('policies that have given way fail, and are written again once all can be read', async () => {
    const closed = stranger({ podSelector: {}, policyTypes: ['Ingress'] });
    world.api.policies.put('web', 'default-deny', closed, 'kubectl');
    const found = await reconcile(backend, [ended, kept], now);
    expect(codes(found.outcomes)).toEqual(['not-enforceable', 'not-enforceable']);
    const desired = [having('failed', ended), having('failed', kept)];
    world.api.policies.remove('web', 'default-deny');
    const fault = { code: 'no-permission' };
    expect(await reconcile(backend, desired, now)).toMatchObject({
      outcomes: [fault, fault],
      fault,
    });
    world.api.may = () => true;
    expect(codes((await reconcile(backend, desired, now)).outcomes)).toEqual([
      'applied',
      'applied',
    ]);
    expect(denied()).toEqual([ENDED, KEPT]);
  });

  test('ours gives way to a policy in the format of the plugin', async () => {
    let atMs = now();
    const watching = world.backend({ namespaces: ['shop', 'web'], now: () => atMs });
    await watching.restore([kept], atMs);
    expect(denied()).toEqual([KEPT]);
    world.api.cluster.others = { 'crd.projectcalico.org/globalnetworkpolicies': 1 };
    atMs += 30_000;
    await reconcile(watching, [kept], () => atMs);
    expect(denied()).toEqual([]);
  });
});

const QUOTA = 'count/networkpolicies.networking.k8s.io';
const OVER_QUOTA = `exceeded quota: objects, requested: ${QUOTA}=1, used: ${QUOTA}=1, limited: ${QUOTA}=1`;
const TERMINATING = 'unable to create new content in namespace shop because it is being terminated';

/** Refuses every write in the words of Kubernetes 1.34. */
const forbidding = (status: number, cause: string): void => {
  world.api.before = ({ verb, name }) => {
    const start =
      status === 500
        ? 'Internal error occurred'
        : `networkpolicies.networking.k8s.io "${name}" is forbidden`;
    return verb === 'patch' ? { status, message: `${start}: ${cause}` } : undefined;
  };
};

test.each([
  [403, OVER_QUOTA],
  [403, TERMINATING],
  [
    422,
    "ValidatingAdmissionPolicy 'require-team-label' with binding 'require-team-label' denied request: the label team is missing",
  ],
  [
    500,
    'failed calling webhook "validate.example.org": failed to call webhook: Post "https://policies.example.org:443/validate?timeout=10s": connection refused',
  ],
])(
  'a refusal ends with its cause, and has no advice for another one: %i %s',
  async (status, cause) => {
    forbidding(status, cause);
    const [outcome] = await backend.change([blocked(LATER)], [], now());
    expect(reasonOf(outcome).slice(-cause.length)).toBe(cause);
    expect(reasonOf(outcome)).not.toContain('is forbidden');
  },
);

test.each([
  ['under a full quota', OVER_QUOTA],
  ['while a namespace is being deleted', TERMINATING],
])('an agent starts %s, but not without the permission to delete', async (_, cause) => {
  forbidding(403, cause);
  expect(await agent().probe()).toEqual({ ok: true, value: undefined });
  world.api.may = ({ verb }) => verb !== 'delete';
  expect(await agent().probe()).toMatchObject({ error: { code: 'no-permission' } });
});

test('a comparison reports that it may not delete the last object, although no policy is left to fail', async () => {
  world.api.may = ({ verb }) => verb !== 'delete';
  await backend.change([], [ended.id, kept.id], now());
  expect((await reconcile(backend, [], now)).fault).toMatchObject({ code: 'no-permission' });
  world.api.may = () => true;
  expect((await reconcile(backend, [], now)).fault).toBeUndefined();
  expect(denied()).toEqual([]);
});

/** Changes the text of each write before it is stored, as a mutating admission policy does. */
const mutating = (from: string, to: string): void => {
  world.api.before = (asked) => {
    Object.assign(asked, { body: asked.body.replace(from, to) });
    return undefined;
  };
};

test('an object that the server would change is not written', async () => {
  await backend.clear();
  mutating('{"ipBlock":{"cidr":"::/0"}}', '{"ipBlock":{"cidr":"fd00::/8"}}');
  const [outcome] = await backend.change([blocked(LATER)], [], now());
  expect(denied()).toEqual([]);
  expect(outcome).toMatchObject({ code: 'rejected' });
  expect(reasonOf(outcome)).toMatch(/would change NetworkPolicy shop\/cybermesh-.*mutating/);
});

test.each(['is there', 'has been deleted'])(
  'the brake works although the server changes the object that opens the pods, if the base %s',
  async (base) => {
    await bring(backend, ...heavy(...hostsOf('100.64.0', 24)));
    if (base !== 'is there') world.api.policies.remove('web', world.names()[0]!);
    mutating('"ingress":[{}]', '"ingress":[{"ports":[{"port":53}]}]');
    expect(await backend.clear()).toEqual({ ok: true, value: undefined });
    expect(world.names()).toEqual([]);
  },
);

test.each([
  ['a rule', '"ingress":[', '"ingress":[{"ports":[{"port":53}]},'],
  ['a peer', '"from":[', '"from":[{"podSelector":{}},'],
])('policies begin and end although the server adds %s to each object', async (_, from, to) => {
  mutating(from, to);
  const [outcome] = await backend.change([blocked(LATER)], [ended.id], now());
  expect(denied()).toEqual([KEPT, LATER]);
  expect(outcome).toMatchObject({
    code: 'not-verified',
    reason: expect.stringMatching(/mutating/),
  });
});

describe.each([
  [429, 'too-busy'],
  [504, 'timed-out'],
])('while the list of pods is answered with %i', (status, code) => {
  beforeEach(async () => {
    let atMs = now();
    backend = world.backend({ now: () => atMs });
    await backend.restore([ended, kept], atMs);
    atMs += 30_000;
    world.api.before = ({ resource }) =>
      resource === 'pods' ? { status, retryAfterS: 0 } : undefined;
  });

  test('a policy ends, and none begins', async () => {
    const outcomes = await backend.change([blocked(LATER)], [ended.id], now());
    expect(denied()).toEqual([KEPT]);
    expect(codes(outcomes)).toEqual([code, 'applied']);
  });

  test("ours gives way to somebody else's NetworkPolicy", async () => {
    const closed = stranger({ podSelector: {}, policyTypes: ['Ingress'] });
    world.api.policies.put('web', 'default-deny', closed, 'kubectl');
    await reconcile(backend, [ended, kept], now);
    expect(denied()).toEqual([ENDED, KEPT, REFUSED, LATER]);
  });
});

test('a refused policy for another port of a blocked address keeps no other from ending', async () => {
  const at = (port: number): Entry => entryOf({ target: { ips: [REFUSED], ports: [port] } });
  await bring(backend, at(80));
  // The objects list the ports that stay open, so denying 8443 writes a range from 8444.
  world.api.before = ({ body }) => (body.includes('"port":8444') ? { status: 400 } : undefined);
  expect(codes(await backend.change([at(8443)], [ended.id], now()))).toEqual([
    'rejected',
    'applied',
  ]);
  expect(codes(await backend.change([blocked(LATER)], [], now()))).toEqual(['applied']);
  expect(denied()).toEqual([KEPT, REFUSED, LATER]);
});
