/**
 * The API server refuses requests, is slow, is down or has the wrong identity. The backend reports it, retries
 * within bounds and recovers.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import path from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { Backend } from '#actors/enforcer/backends/backend.ts';
import { OTHER_KINDS } from '#actors/enforcer/backends/kubernetes/plugins.ts';
import { reconcile } from '#actors/enforcer/backends/reconciliation.ts';
import { isRunning } from '#native/processes.ts';
import type { Asked, Fault } from '#test/kit/kubernetes/server.ts';
import { resolveNamesTo } from '#test/kit/machine/dual-stack.ts';
import { freePort } from '#test/kit/machine/ports.ts';
import { makeCertificates } from '#test/kit/servers/certificates.ts';
import { rolesIn } from '../../config/manifests.ts';
import { bring, entryOf, inForce } from '../firewall/backends.ts';
import { codes, OPTIONS, reasonOf, type Setting, setting } from './setting.ts';

const ATTACKER = '203.0.113.7';
const now = (): number => Date.now();
const blocked = () => entryOf({ target: { ips: [ATTACKER], direction: 'ingress' } });

let world: Setting;
let backend: Backend;
beforeEach(async () => {
  world = await setting();
  backend = world.backend();
});
afterEach(() => world.close());

const isWrite = ({ verb, query }: Asked): boolean => verb === 'patch' && !query.has('dryRun');
const tried = async (by: Backend = backend) => (await by.change([blocked()], [], now()))[0];

/** Makes the next `times` requests that match `when` fail. */
const failing = (fault: Fault, times: number, when: (asked: Asked) => boolean): void => {
  let left = times;
  world.api.before = (asked) => (when(asked) && left-- > 0 ? fault : undefined);
};

test('each permission that is missing is named, by the probe already, with what to do', async () => {
  const { api } = world;
  const needed = [
    ['list', 'networking.k8s.io/networkpolicies'],
    ['patch', 'networking.k8s.io/networkpolicies'],
    ['create', 'networking.k8s.io/networkpolicies'],
    ['delete', 'networking.k8s.io/networkpolicies'],
    ['list', 'apps/daemonsets'],
    ['list', 'pods'],
    ['list', 'services'],
  ] as const;
  for (const [verb, resource] of needed) {
    api.may = (asked) => !(asked.verb === verb && asked.resource === resource);
    const probed = await world.backend().probe();
    expect(probed).toMatchObject({ ok: false, error: { code: 'no-permission' } });
    const reason = probed.ok ? '' : probed.error.reason;
    expect(reason).toContain(`cannot ${verb} resource "${resource.split('/').at(-1)}"`);
    expect(reason).toMatch(/grant it.*access\.yaml/);
  }
  api.may = () => true;
  expect(await backend.probe()).toEqual({ ok: true, value: undefined });
  expect(world.names()).toEqual([]);
});

test('what access.yaml grants is enough for everything that the agent does', async () => {
  const grants = new Set(
    rolesIn('network-policies/access.yaml').flatMap(({ rules }) =>
      rules.flatMap(({ apiGroups: [group = ''], resources, verbs }) =>
        resources.flatMap((resource) => verbs.map((verb) => `${verb} ${group}/${resource}`)),
      ),
    ),
  );
  const { api } = world;
  api.cluster.daemonSets = [{ name: 'cilium', namespace: 'kube-system', ready: 1 }];
  api.cluster.configMaps['kube-system/cilium-config'] = { 'policy-cidr-match-mode': 'nodes' };
  for (const { group, plural } of OTHER_KINDS) api.cluster.others[`${group}/${plural}`] = 0;
  const refused: string[] = [];
  api.may = ({ verb, resource }) => {
    // Every authenticated user may list the API groups (system:discovery).
    if (resource === 'apis') return true;
    const wanted = `${verb} ${resource.includes('/') ? resource : `/${resource}`}`;
    if (!grants.has(wanted)) refused.push(wanted);
    return grants.has(wanted);
  };
  expect(await backend.probe()).toEqual({ ok: true, value: undefined });
  expect(codes([(await tried())!])).toEqual(['applied']);
  expect(await backend.inspect(now())).toMatchObject({ ok: true });
  expect(await backend.clear()).toEqual({ ok: true, value: undefined });
  expect(refused).toEqual([]);
});

test('a permission that is lost in between fails the batch, and what was in force stays', async () => {
  await bring(backend, blocked());
  world.api.may = ({ verb }) => verb !== 'patch';
  const more = entryOf({ target: { ips: ['198.51.100.9'], direction: 'ingress' } });
  expect(codes(await backend.change([more], [], now()))).toEqual(['no-permission']);
  expect(world.reaches(ATTACKER)).toBe(false);
  world.api.may = () => true;
  expect(codes(await backend.change([more], [], now()))).toEqual(['applied']);
  expect(world.reaches('198.51.100.9')).toBe(false);
});

test('a token that is not known any more is told as such, and a new one in the file is enough', async () => {
  const { api, folder } = world;
  await bring(backend, blocked());
  api.token = 'renewed';
  const outcome = await tried();
  expect(outcome).toMatchObject({ ok: false, code: 'not-authenticated' });
  expect(reasonOf(outcome)).toMatch(/401.*renew the token/);
  api.kubeconfig(folder);
  expect(codes(await backend.restore([blocked()], now()))).toEqual(['applied']);
  // Nothing fails if the file is renewed in time.
  api.token = 'rotated';
  api.kubeconfig(folder);
  expect(codes([(await tried())!])).toEqual(['applied']);
});

test('a running agent does not take the token of another cluster that the file names meanwhile', async () => {
  const { api, folder } = world;
  await bring(backend, blocked());
  api.token = 'renewed';
  expect(await tried()).toMatchObject({ code: 'not-authenticated' });
  api.kubeconfig(folder, { server: 'http://127.0.0.1:1' });
  expect(await tried()).toMatchObject({ code: 'not-authenticated' });
});

const withUser = (user: object, timeoutMs = OPTIONS.timeoutMs): Backend =>
  world.backend({ kubeconfig: world.api.kubeconfig(world.folder, { user }), timeoutMs });

test('the token may be in a file that the kubeconfig names as kubectl reads it', async () => {
  writeFileSync(path.join(world.folder, 'token'), `${world.api.token}\n`);
  expect(await withUser({ tokenFile: 'token' }).probe()).toEqual({ ok: true, value: undefined });
});

test('a token in the kubeconfig is used if the file beside it is missing', async () => {
  const backend = withUser({ token: world.api.token, tokenFile: 'missing' });
  expect(await backend.probe()).toEqual({ ok: true, value: undefined });
});

const helper = (script: string) => ({ exec: { command: 'sh', args: ['-c', script] } });

test('a program that gives the token is run, and its failure is not blamed on the server', async () => {
  const answer = JSON.stringify({ status: { token: world.api.token } });
  expect(await tried(withUser(helper(`echo '${answer}'`)))).toMatchObject({ ok: true });
  const outcome = await tried(withUser(helper('echo the session has expired >&2; exit 1')));
  expect(outcome).toMatchObject({ code: 'bad-kubeconfig' });
  expect(reasonOf(outcome)).toMatch(/credentials of user agent.*the session has expired/);
});

test.each([
  ['exit 3', 'sh exited with code 3'],
  ['kill -9 $$', 'sh was ended by SIGKILL'],
  ['true', 'sh printed no ExecCredential'],
  ['echo {}', 'sh printed no ExecCredential'],
])('a program that gives neither a token nor a reason (%s) is named', async (script, said) => {
  expect(reasonOf(await tried(withUser(helper(script))))).toContain(`cannot be obtained: ${said}`);
});

test('a program that waits for a login is ended in time, with those that it has started', async () => {
  const file = path.join(world.folder, 'pid');
  const script = `while [ -d ${world.folder} ]; do sleep 1; done & echo $$ $! > ${file}; read password`;
  const outcome = await tried(withUser(helper(script), 1000));
  expect(outcome).toMatchObject({ code: 'bad-kubeconfig' });
  expect(reasonOf(outcome)).toMatch(/credentials of user agent.*longer than 1000 ms/);
  const pids = readFileSync(file, 'utf8').split(' ').map(Number);
  await expect.poll(() => pids.map(isRunning)).toEqual([false, false]);
});

test('the brake does not ask for credentials that it cannot get once for each namespace', async () => {
  const file = path.join(world.folder, 'runs');
  const user = helper(`printf x >> ${file}; exit 1`);
  const kubeconfig = world.api.kubeconfig(world.folder, { user });
  const cleared = await world.backend({ kubeconfig, namespaces: ['a', 'b', 'c'] }).clear();
  expect(cleared).toMatchObject({ ok: false, error: { code: 'bad-kubeconfig' } });
  expect(readFileSync(file, 'utf8')).toBe('x');
});

test('a server that is busy is asked again when it says, and no more often than five times', async () => {
  failing({ status: 429, retryAfterS: 0, reason: 'TooManyRequests' }, 3, isWrite);
  expect(codes([(await tried())!])).toEqual(['applied']);
  world.api.asked.length = 0;
  failing({ status: 429, retryAfterS: 0 }, Number.POSITIVE_INFINITY, isWrite);
  await backend.restore([], now());
  world.api.asked.length = 0;
  expect(codes([(await tried())!])).toEqual(['too-busy']);
  expect(world.api.asked.filter(isWrite)).toHaveLength(5);
});

test('a server that asks for more patience than the deadline has is not waited for', async () => {
  const brief = world.backend({ timeoutMs: 2000 });
  failing({ status: 429, retryAfterS: 60 }, 1, isWrite);
  expect(await tried(brief)).toMatchObject({ ok: false, code: 'too-busy' });
});

test.each([
  ['a connection that breaks', 'reset' as const, 1],
  ['a server that restarts', { status: 503 }, 3],
  ['a gateway that loses its way', { status: 502 }, 2],
])('%s in the midst of a batch is survived', async (_, fault, times) => {
  failing(fault, times, isWrite);
  expect(codes([(await tried())!])).toEqual(['applied']);
  expect(world.reaches(ATTACKER)).toBe(false);
});

test('a web page in place of the API is told as such', async () => {
  world.api.before = () => 'login-page';
  expect(reasonOf(await tried())).toMatch(/text\/html.*kubernetes\.kubeconfig/);
  expect(await backend.clear()).toMatchObject({ ok: false, error: { code: 'unreachable' } });
});

test('JSON of another service in place of the API is told as such', async () => {
  world.api.before = () => 'other-json';
  expect(reasonOf(await tried())).toMatch(/not that of a Kubernetes API server/);
  expect(await backend.clear()).toMatchObject({ ok: false, error: { code: 'unreachable' } });
});

test('a server that never answers fails the batch in time, and later the same write succeeds', async () => {
  const brief = world.backend({ timeoutMs: 300 });
  failing('hang', 1, isWrite);
  const entries = [blocked()];
  expect(await brief.restore(entries, now())).toMatchObject([{ ok: false, code: 'timed-out' }]);
  const patient = world.backend();
  expect(codes((await reconcile(patient, entries, now)).outcomes)).toEqual(['applied']);
});

test('a restart while the server is away lifts nothing: what stands goes on until it is asked for again', async () => {
  const entries = [blocked(), entryOf({ target: { ips: ['198.51.100.9'] }, ttlMs: 30_000 })];
  await bring(backend, ...entries);
  const again = world.backend();
  failing({ status: 403 }, 1, ({ verb }) => verb === 'list');
  const outcomes = await again.restore(entries, now());
  expect(codes(outcomes)).toEqual(['no-permission', 'no-permission']);
  // A new policy comes before the old ones are asked for again.
  const next = entryOf({ target: { ips: ['192.0.2.1'], direction: 'ingress' } });
  expect(codes(await again.change([next], [], now()))).toEqual(['applied']);
  expect([ATTACKER, '198.51.100.9', '192.0.2.1'].map((one) => world.reaches(one))).toEqual([
    false,
    false,
    false,
  ]);
  expect(await inForce(again)).toEqual([next.id]);
  const found = await reconcile(again, [...entries, next], now);
  expect(codes(found.outcomes)).toEqual(['applied', 'applied', 'applied']);
  // After a failed restore nobody asks for a policy's removal, so the backend must expire it by itself.
  failing({ status: 403 }, 1, ({ verb }) => verb === 'list');
  await again.restore(entries, now());
  await again.change([], [], entries[1]!.expiresMs);
  expect(world.reaches('198.51.100.9')).toBe(true);
  expect(world.reaches(ATTACKER)).toBe(false);
});

test('what expires while the server is away after a restart is removed by the next comparison', async () => {
  const entry = blocked();
  await bring(backend, entry);
  const again = world.backend();
  failing({ status: 403 }, 1, ({ verb }) => verb === 'list');
  expect(codes(await again.restore([entry], now()))).toEqual(['no-permission']);
  await reconcile(again, [], () => entry.expiresMs);
  expect(world.reaches(ATTACKER)).toBe(true);
});

test('a write that came through though its answer was lost is found to be in force', async () => {
  let isLost = false;
  world.api.before = (asked) => {
    if (!isWrite(asked) || isLost) return undefined;
    isLost = true;
    const how = { manager: 'cybermesh-agent-1', isForced: false, isDry: false, mayCreate: true };
    world.api.policies.apply(asked.namespace, asked.name, JSON.parse(asked.body), how);
    return 'reset';
  };
  const entry = blocked();
  expect(codes(await backend.change([entry], [], now()))).toEqual(['applied']);
  expect(isLost).toBe(true);
  expect(await inForce(backend)).toEqual([entry.id]);
});

test('somebody who edits while we write is overruled in what is ours, and after four rounds it is told', async () => {
  await bring(backend, blocked());
  const { api } = world;
  const edit = (): void => {
    const [own] = api.policies.list();
    if (own === undefined) return;
    const { resourceVersion: _, ...metadata } = own.metadata;
    const ports = [{ protocol: 'TCP', port: 1 + (api.asked.length % 60_000) }];
    api.policies.put(
      'web',
      metadata.name,
      { metadata, spec: { ...own.spec, ingress: [{ ports }] } },
      'kubectl',
    );
  };
  let left = 2;
  api.before = (asked) => {
    if (isWrite(asked) && left-- > 0) edit();
    return undefined;
  };
  const entries = [entryOf({ target: { ips: ['198.51.100.9'], direction: 'ingress' } })];
  expect(codes(await backend.change(entries, [], now()))).toEqual(['applied']);
  left = Number.POSITIVE_INFINITY;
  const outcome = await tried();
  expect(outcome).toMatchObject({ ok: false, code: 'conflict' });
  expect(reasonOf(outcome)).toMatch(/as fast as they are written \(4 times\)/);
});

test('a webhook that alters what we write is told, not believed', async () => {
  const { api } = world;
  api.policies.onChange(() => {
    const [own] = api.policies.list();
    if (own === undefined || JSON.stringify(own.spec.ingress) === '[{}]') return;
    const { resourceVersion: _, ...metadata } = own.metadata;
    const spec = { ...own.spec, ingress: [{}] };
    api.policies.put('web', metadata.name, { metadata, spec }, 'webhook');
  });
  const outcome = await tried();
  expect(outcome).toMatchObject({ ok: false, code: 'not-verified' });
  expect(await inForce(backend)).toEqual([]);
});

test('a list that comes in pages is read to its end, and anew when it has run out', async () => {
  for (let k = 0; k < 1200; k++) {
    const spec = { podSelector: { matchLabels: { app: `a${k}` } }, policyTypes: ['Ingress'] };
    world.api.policies.put('web', `other-${k}`, { spec }, 'kubectl');
  }
  const last = { podSelector: {}, policyTypes: ['Ingress'] };
  world.api.policies.put('web', 'zz-last', { spec: last }, 'kubectl');
  failing({ status: 410, reason: 'Expired' }, 1, ({ query }) => query.has('continue'));
  expect(await tried()).toMatchObject({ code: 'not-enforceable' });
  expect(reasonOf(await tried())).toContain('web/zz-last');
});

test('nobody at the address is told with the address', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await new Promise((resolve) => server.once('listening', resolve));
  const { port } = server.address() as { port: number };
  await new Promise((resolve) => server.close(resolve));
  const kubeconfig = world.api.kubeconfig(world.folder, { server: `http://127.0.0.1:${port}` });
  const nobody = world.backend({ kubeconfig });
  const probed = await nobody.probe();
  expect(probed).toMatchObject({ ok: false, error: { code: 'unreachable' } });
  expect(JSON.stringify(probed)).toContain(`127.0.0.1:${port}`);
  expect(await tried(nobody)).toMatchObject({ ok: false, code: 'unreachable' });
  expect(await nobody.inspect(now())).toMatchObject({ ok: false, error: { code: 'unreachable' } });
});

test('nobody at any address of a name is told with each address', async () => {
  resolveNamesTo('127.0.0.1', '127.0.0.2');
  const port = await freePort();
  const kubeconfig = world.api.kubeconfig(world.folder, { server: `http://api.test:${port}` });
  expect(JSON.stringify(await world.backend({ kubeconfig }).probe())).toContain(
    `connect ECONNREFUSED 127.0.0.1:${port}, connect ECONNREFUSED 127.0.0.2:${port}`,
  );
});

test('a certificate that the given authority did not sign is refused, one that it signed is not', async () => {
  const { ca, otherCa, keystore } = await makeCertificates(world.folder);
  const secure = await setting({ ca, keystore });
  try {
    expect(codes(await secure.backend().restore([blocked()], now()))).toEqual(['applied']);
    expect(secure.reaches(ATTACKER)).toBe(false);
    const before = secure.api.asked.length;
    const kubeconfig = secure.api.kubeconfig(world.folder, { ca: otherCa });
    const probed = await secure.backend({ kubeconfig }).probe();
    expect(probed).toMatchObject({ ok: false, error: { code: 'bad-certificate' } });
    expect(JSON.stringify(probed)).toMatch(/certificate-authority/);
    expect(secure.api.asked).toHaveLength(before);
  } finally {
    await secure.close();
  }
});

test('many requests share a connection', async () => {
  const { ca, keystore } = await makeCertificates(world.folder);
  const secure = await setting({ ca, keystore });
  try {
    const one = secure.backend();
    for (let k = 0; k < 10; k++) await one.restore([blocked()], now());
    expect(secure.api.asked.length).toBeGreaterThan(20);
    expect(secure.api.connections()).toBeLessThan(secure.api.asked.length / 8);
  } finally {
    await secure.close();
  }
});

test('a kubeconfig that cannot be used is named, with what is wrong', async () => {
  const faultOf = async (kubeconfig: string, context = '') => {
    const probed = await world.backend({ kubeconfig, context }).probe();
    return probed.ok ? 'fine' : `${probed.error.code}: ${probed.error.reason}`;
  };
  const missing = path.join(world.folder, 'missing.yaml');
  expect(await faultOf(missing)).toMatch(/^bad-kubeconfig: .*missing\.yaml cannot be read/);
  const broken = path.join(world.folder, 'broken.yaml');
  writeFileSync(broken, 'clusters: {{{');
  expect(await faultOf(broken)).toMatch(/^bad-kubeconfig: .*broken\.yaml cannot be read/);
  const good = world.api.kubeconfig(world.folder);
  expect(await faultOf(good, 'prod')).toMatch(/^bad-kubeconfig: .*no context "prod".*it has fake/);
  expect(await faultOf(good, 'fake')).toBe('fine');
  expect(await faultOf('')).toMatch(/^bad-kubeconfig: .*no pod with a service account/);
});
