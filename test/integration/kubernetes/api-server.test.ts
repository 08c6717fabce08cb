/**
 * The shipped manifests and the backend on Kubernetes' own API server, with the permissions that the manifests grant. The other tests
 * of this folder use a simulated server, which only knows the rules that we have read about.
 */
import path from 'node:path';
import fc from 'fast-check';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import type { Backend } from '#actors/enforcer/backends/backend.ts';
import { kubernetesBackend } from '#actors/enforcer/backends/kubernetes/backend.ts';
import { reconcile } from '#actors/enforcer/backends/reconciliation.ts';
import {
  type ControlPlane,
  hasControlPlane,
  NEEDS_CONTROL_PLANE,
  startControlPlane,
} from '#test/kit/kubernetes/control-plane.ts';
import { type Flow, passes } from '#test/kit/kubernetes/semantics.ts';
import { ROOT } from '#test/kit/node/processes.ts';
import {
  flow,
  isDenied,
  isFailsafe,
  target,
} from '../../actors/enforcer/backends/kubernetes/wishes.ts';
import { bring, entryOf, inForce } from '../firewall/backends.ts';
import { codes, OPTIONS, WEB } from './setting.ts';

const [ATTACKER, FRIEND] = ['203.0.113.7', '198.51.100.1'];
const blocking = (ip: string) =>
  entryOf({ target: { ips: [ip], direction: 'ingress' }, ttlMs: 900_000 });

const labels = { 'k8s-app': 'calico-node' };
const CALICO = {
  apiVersion: 'apps/v1',
  kind: 'DaemonSet',
  metadata: { name: 'calico-node', namespace: 'kube-system', labels },
  spec: {
    selector: { matchLabels: labels },
    template: {
      metadata: { labels },
      spec: { containers: [{ name: 'calico-node', image: 'calico/node' }] },
    },
  },
};

describe.skipIf(!hasControlPlane)(`on a real API server ${NEEDS_CONTROL_PLANE}`, () => {
  let plane: ControlPlane;
  let backend: Backend;
  const inWeb = (...args: string[]) => plane.kubectl(['-n', 'web', ...args]);
  const policies = () => JSON.parse(inWeb('get', 'networkpolicies', '-o', 'json')).items;
  const reaching = (...peers: string[]) => {
    const standing = policies();
    const visit: Omit<Flow, 'peer'> = { pod: WEB, direction: 'in', protocol: 'TCP', port: 80 };
    return peers.filter((peer) => passes(standing, { ...visit, peer }));
  };

  beforeAll(async () => {
    plane = await startControlPlane();
    plane.kubectl(['create', 'namespace', 'web']);
    for (const folder of ['kubernetes', 'network-policies']) {
      plane.kubectl(['apply', '-k', path.join(ROOT, 'config', 'deploy', folder)]);
    }
    const token = plane.kubectl(['-n', 'cybermesh', 'create', 'token', 'network-policies']);
    const kubeconfig = plane.kubeconfigOf(token.trim());
    backend = kubernetesBackend({ ...OPTIONS, kubeconfig, clusterNetworks: ['100.127.0.0/16'] });
    plane.kubectl(['create', '-f', '-'], JSON.stringify(CALICO));
    const ready = ['--subresource=status', '--type=merge', '-p', '{"status":{"numberReady":1}}'];
    plane.kubectl(['-n', 'kube-system', 'patch', 'daemonset', 'calico-node', ...ready]);
  });
  afterEach(async () => {
    expect(await backend.clear()).toEqual({ ok: true, value: undefined });
    expect(policies()).toEqual([]);
  });
  afterAll(async () => {
    await backend?.close();
    await plane?.close();
  });

  test('the agent has every permission that it needs, and cannot read secrets', async () => {
    expect(await backend.probe()).toEqual({ ok: true, value: undefined });
    const agent = '--as=system:serviceaccount:cybermesh:network-policies';
    expect(() => inWeb('get', 'secrets', agent)).toThrow('Forbidden');
  });

  test('it stores what random policies deny, and returns it unchanged', async () => {
    const property = fc.asyncProperty(
      fc.array(target, { minLength: 1, maxLength: 8 }),
      fc.array(flow, { minLength: 30, maxLength: 30 }),
      async (targets, flows) => {
        const entries = targets.map((one) => entryOf({ target: one, ttlMs: 900_000 }));
        const outcomes = await backend.restore(entries, Date.now());
        expect(outcomes.filter((one) => !one.ok)).toEqual([]);
        expect(await inForce(backend)).toEqual(entries.map(({ id }) => id).sort());
        const standing = policies();
        for (const one of flows) {
          expect(passes(standing, one)).toBe(!isDenied(targets, one) || isFailsafe(one));
        }
      },
    );
    await fc.assert(property, { numRuns: 8, seed: 1 });
  });

  test('it takes more addresses than fit into one object', async () => {
    const ips = Array.from({ length: 1_500 }, (_, k) => `100.64.${k >> 7}.${(k & 127) * 2}`);
    await bring(backend, ...ips.map(blocking));
    expect(policies().length).toBeGreaterThan(1);
    expect(reaching(ips[0]!, ips.at(-1)!, '100.64.0.1', FRIEND)).toEqual(['100.64.0.1', FRIEND]);
  });

  const patched = (change: object) => (name: string) =>
    inWeb('patch', 'networkpolicy', name, '--type=merge', '-p', JSON.stringify(change));
  const restored = (name: string) => {
    const copy = inWeb('get', 'networkpolicy', name, '-o', 'json');
    plane.kubectl(['replace', '--force', '-f', '-'], copy);
  };

  test('a finalizer that keeps an object from being deleted is named', async () => {
    await bring(backend, blocking(ATTACKER));
    const [{ metadata }] = policies();
    patched({ metadata: { finalizers: ['example.org/backup'] } })(metadata.name);
    const cleared = await backend.clear();
    patched({ metadata: { finalizers: null } })(metadata.name);
    const reason = expect.stringMatching(`web/${metadata.name}.*finalizer example.org/backup`);
    expect(cleared).toMatchObject({ error: { reason } });
  });

  test.each([
    ['opened', patched({ spec: { ingress: [{}] } })],
    ['stripped of its labels', patched({ metadata: { labels: null } })],
    ['given other pods', patched({ spec: { podSelector: { matchLabels: { tier: 'x' } } } })],
    [
      'given egress rules',
      patched({
        spec: { egress: [{ ports: [{ port: 53 }] }], policyTypes: ['Ingress', 'Egress'] },
      }),
    ],
    ['restored from a backup', restored],
    ['stripped of its managers', patched({ metadata: { managedFields: [{}] } })],
  ])('an object that was %s with kubectl is repaired, and can be changed', async (_, damage) => {
    const entries = [blocking(ATTACKER)];
    await bring(backend, ...entries);
    const [{ metadata, spec }] = policies();
    damage(metadata.name);
    const { outcomes } = await reconcile(backend, entries, Date.now);
    expect(outcomes.filter((one) => !one.ok)).toEqual([]);
    expect(policies()[0].spec).toEqual(spec);
    const changed = await backend.change([blocking(FRIEND)], [entries[0]!.id], Date.now());
    expect(codes(changed)).toEqual(['applied', 'applied']);
    expect(reaching(ATTACKER, FRIEND)).toEqual([ATTACKER]);
  });
});
