import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { OTHER_KINDS } from '#actors/enforcer/backends/kubernetes/plugins.ts';
import { readPrivateKey, writeKeyPair } from '#native/crypto.ts';
import { loadTopology } from '#runtime/topology/load.ts';
import { formatProblem } from '#runtime/topology/problem.ts';
import { actorsOf } from '#runtime/topology/view.ts';
import { programOf } from '#test/kit/machine/programs.ts';
import { ROOT, temporaryFolder } from '#test/kit/node/processes.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { faultsOf } from './kubernetes-api.ts';
import { bindingsIn, FOLDER, manifestsOf, rolesIn, workloadIn } from './manifests.ts';

const COMPONENTS = ['detector', 'validator', 'enforcer'] as const;
type Component = (typeof COMPONENTS)[number];
/** The folders of manifests. The agent for NetworkPolicies runs the enforcer's topology with different settings. */
const FOLDERS = ['kubernetes', 'network-policies'] as const;
const AGENT = 'network-policies/agent.yaml';

const workloadOf = (component: Component) => workloadIn(`kubernetes/${component}.yaml`);
const configOf = (file: string, name: string): Record<string, string> => {
  const found = manifestsOf(file).find(
    (one) => one.kind === 'ConfigMap' && one.metadata.name === name,
  );
  return (found?.data ?? {}) as Record<string, string>;
};
/** The environment of its container, as far as the manifests give it. */
const environmentOf = (component: Component): Record<string, string> => {
  const { env } = workloadOf(component).spec.template.spec.containers[0];
  return {
    ...configOf('kubernetes/namespace.yaml', 'cybermesh'),
    ...configOf(`kubernetes/${component}.yaml`, component),
    ...Object.fromEntries(env.map(({ name, value }) => [name, value ?? 'node-7'])),
  };
};
const loaded = async (component: Component, set: readonly string[] = []) => {
  const env = environmentOf(component);
  const result = await loadTopology(`config/${component}.yaml`, { cwd: ROOT, env, set });
  if (!result.ok) throw new Error(result.error.map(formatProblem).join('\n'));
  return result.value.view;
};

test.each(FOLDERS)(
  'every manifest of %s is one that the API of Kubernetes takes, in the namespace of all',
  (folder) => {
    const files = readdirSync(path.join(FOLDER, folder)).sort();
    const [kustomization] = manifestsOf(`${folder}/kustomization.yaml`);
    const { resources, ...rest } = kustomization as unknown as { resources: string[] };
    expect([...resources, 'kustomization.yaml'].sort()).toEqual(files);
    expect({ namespace: 'cybermesh', ...rest }).toEqual({
      ...{ apiVersion: 'kustomize.config.k8s.io/v1beta1', kind: 'Kustomization' },
      namespace: 'cybermesh',
    });
    for (const file of resources) {
      for (const manifest of manifestsOf(`${folder}/${file}`)) {
        expect(faultsOf(manifest), file).toEqual([]);
        const { kind, metadata } = manifest;
        const { namespace = 'cybermesh' } = metadata;
        if (kind !== 'RoleBinding') expect(namespace).toBe('cybermesh');
      }
    }
  },
);

test('a field that its kind does not have, lacks or has of another type is found, and a kind of another group', () => {
  const [manifest] = manifestsOf('kubernetes/validator.yaml').filter(
    ({ kind }) => kind === 'StatefulSet',
  );
  const spec = manifest!.spec as object;
  const faults = (over: object, more: object = {}): readonly string[] =>
    faultsOf({ ...manifest!, ...more, spec: { ...spec, ...over } });
  expect(faults({})).toEqual([]);
  expect(faults({ updateStrategy: { typ: 'RollingUpdate' } })).toEqual([
    'StatefulSet.spec.updateStrategy.typ is unknown to V1StatefulSetUpdateStrategy',
  ]);
  expect(faults({ replicas: '4' })).toEqual(['StatefulSet.spec.replicas is no number']);
  expect(faults({ selector: undefined })).toContain('StatefulSet.spec.selector is missing');
  expect(faults({}, { apiVersion: 'v1' })).toEqual(['v1 has no StatefulSet']);
  expect(faults({}, { metadata: { name: 'validator' } })).toHaveLength(1);
});

const WORKLOADS = [...COMPONENTS.map((one) => `kubernetes/${one}.yaml`), AGENT];

test.each(WORKLOADS)(
  '%s selects its own pods, and every volume that it mounts is there',
  (file) => {
    const { spec } = workloadIn(file);
    const { template } = spec;
    expect(template.metadata.labels).toMatchObject(spec.selector.matchLabels);
    const volumes = [
      ...template.spec.volumes.map((one) => one.name),
      ...(spec.volumeClaimTemplates ?? []).map((one) => one.metadata.name),
    ];
    const containers = [...template.spec.containers, ...(template.spec.initContainers ?? [])];
    for (const { volumeMounts } of containers) {
      for (const { name } of volumeMounts) expect(volumes).toContain(name);
    }
    expect(template.spec.terminationGracePeriodSeconds).toBeGreaterThanOrEqual(30);
  },
);

test.each([
  ['kubernetes/validator.yaml', 'v3/validator.pem'],
  ['kubernetes/detector.yaml', 'detector.pem'],
  [AGENT, 'enforcer.pem'],
])(
  '%s puts a key in place that its process takes, also over one that a mount has opened to the group',
  (file, key) => {
    const folder = temporaryFolder('cybermesh-key-');
    try {
      const secrets = path.join(folder.path, 'secrets');
      const kept = path.join(folder.path, 'data', 'keys', path.basename(key));
      for (const place of [path.join(secrets, key), kept]) {
        mkdirSync(path.dirname(place), { recursive: true });
      }
      const { publicKey } = writeKeyPair(path.join(secrets, key));
      writeKeyPair(kept);
      // What the kubelet does to the files of a volume with an fsGroup.
      chmodSync(kept, 0o660);
      const { securityContext, initContainers } = workloadIn(file).spec.template.spec;
      const [{ command, args = [] }] = initContainers!;
      const [shell, ...words] = [...command, ...args].map((word) =>
        word
          .replaceAll('/etc/cybermesh-keys', secrets)
          .replaceAll('/var/lib/cybermesh', path.join(folder.path, 'data')),
      );
      execFileSync(shell!, words, { env: { ...process.env, HOSTNAME: 'validator-2' } });
      expect(readPrivateKey(kept).publicKey).toEqual(publicKey);
      expect(securityContext.fsGroupChangePolicy).toBe('OnRootMismatch');
    } finally {
      folder.remove();
    }
  },
);

test.each(COMPONENTS)(
  'the settings of the %s are ones that its topology knows, and its probes ask where its API listens',
  async (component) => {
    const view = await loaded(component);
    expect(view.node.dataDir).toBe('/var/lib/cybermesh');
    expect(view.genesis.file).toBe('/etc/cybermesh/genesis.json');
    expect(view.sections.bus).toMatchObject({ brokers: ['kafka.kafka.svc:9092'] });
    const { host, port } = actorsOf(view, 'api')[0]!.config as { host: string; port: number };
    const { containers } = workloadOf(component).spec.template.spec;
    const [{ startupProbe, livenessProbe, readinessProbe, command, args = [] }] = containers;
    const urlOf = (one: typeof startupProbe) => one.exec.command.at(-1);
    const base = `http://${host}:${port}/api/v1`;
    expect(urlOf(startupProbe)).toBe(`${base}/health`);
    expect(urlOf(livenessProbe)).toBe(`${base}/health`);
    expect(urlOf(readinessProbe)).toBe(`${base}/ready`);
    for (const one of [startupProbe, livenessProbe, readinessProbe]) {
      expect(one.exec.command[1]).toBe('config/deploy/probe.js');
    }
    expect([...command, ...args].join(' ')).toContain(`start config/${component}.yaml`);
  },
);

test('the agent on each node and its audit log look for the key where the Secret is mounted', async () => {
  const view = await loaded('enforcer');
  const key = '/etc/cybermesh-keys/enforcer.pem';
  const signers = [...actorsOf(view, 'enforcer'), ...actorsOf(view, 'audit')];
  expect(signers).toMatchObject([{ config: { key } }, { config: { key } }]);
});

test('validators listen where their Service and their NetworkPolicy let the others in, and nobody else gets in', async () => {
  const view = await loaded('validator', ['validator.with.name=v2', 'node.name=v2']);
  const replica = actorsOf(view, 'replica')[0]?.config as {
    listen: string;
    peers: Record<string, string>;
  };
  const { spec } = workloadOf('validator');
  const [{ ports }] = spec.template.spec.containers;
  const port = ports?.[0]?.containerPort;
  expect(replica.listen).toBe(`/ip4/0.0.0.0/tcp/${port}`);
  const places = [0, 1, 2, 3].map(
    (k) => `/dns4/validator-${k}.${spec.serviceName}.cybermesh.svc.cluster.local/tcp/${port}`,
  );
  expect(Object.values(replica.peers)).toEqual(places);
  // No validator is ready without a quorum, so a sequential start would wait for the first pod for ever.
  expect(spec).toMatchObject({ replicas: 4, podManagementPolicy: 'Parallel' });
  const all = manifestsOf('kubernetes/validator.yaml');
  const service = all.find((one) => one.kind === 'Service');
  expect(service).toMatchObject({
    spec: { clusterIP: 'None', publishNotReadyAddresses: true, ports: [{ port }] },
  });
  const policy = all.find((one) => one.kind === 'NetworkPolicy');
  expect(policy).toMatchObject({
    spec: { ingress: [{ from: [{ podSelector: spec.selector }], ports: [{ port }] }] },
  });
  const budget = all.find((one) => one.kind === 'PodDisruptionBudget');
  expect(budget).toMatchObject({ spec: { maxUnavailable: 1, selector: spec.selector } });
  expect(manifestsOf('kubernetes/namespace.yaml')).toContainEqual(
    expect.objectContaining({
      kind: 'NetworkPolicy',
      spec: { podSelector: {}, policyTypes: ['Ingress'] },
    }),
  );
});

test.each(WORKLOADS)(
  'no container of %s may write into its image or gain a right, and each says what it takes of its node',
  (file) => {
    const { containers, initContainers } = workloadIn(file).spec.template.spec;
    for (const { securityContext } of [...containers, ...(initContainers ?? [])]) {
      expect(securityContext).toMatchObject({
        allowPrivilegeEscalation: false,
        readOnlyRootFilesystem: true,
        capabilities: { drop: ['ALL'] },
      });
    }
    const [{ resources }] = containers;
    expect(Object.keys(resources.requests).sort()).toEqual(['cpu', 'memory']);
    expect(Object.keys(resources.limits)).toEqual(['memory']);
  },
);

test('only the agent has a capability, and only that one; nobody else may be root', () => {
  for (const component of COMPONENTS) {
    const { spec } = workloadOf(component).spec.template;
    const [{ securityContext }] = spec.containers;
    expect(securityContext.capabilities.add).toEqual(
      component === 'enforcer' ? ['NET_ADMIN'] : undefined,
    );
    expect(spec.securityContext.runAsNonRoot).toBe(component === 'enforcer' ? undefined : true);
    expect(spec.hostNetwork).toBe(component === 'enforcer' ? true : undefined);
    expect(spec.automountServiceAccountToken).toBe(false);
  }
  const { spec } = workloadIn(AGENT).spec.template;
  const [{ securityContext }] = spec.containers;
  expect(securityContext.capabilities.add).toBe(undefined);
  expect(spec.securityContext.runAsNonRoot).toBe(true);
  expect(spec).toMatchObject({ automountServiceAccountToken: true });
});

test('the agent for NetworkPolicies has settings that its topology knows, and with them is one alone', async () => {
  const { spec } = workloadIn(AGENT);
  const [{ env: own }] = spec.template.spec.containers;
  const env = {
    ...configOf('kubernetes/namespace.yaml', 'cybermesh'),
    ...configOf(AGENT, 'network-policies'),
    ...Object.fromEntries(own.map(({ name, value }) => [name, value ?? ''])),
  };
  const set = ['enforcer.config.backend=kubernetes'];
  const topology = await loadTopology('config/enforcer.yaml', { cwd: ROOT, env, set });
  if (!topology.ok) throw new Error(topology.error.map(formatProblem).join('\n'));
  const [agent] = actorsOf(topology.value.view, 'enforcer');
  expect(agent?.config).toMatchObject({
    backend: 'kubernetes',
    instance: 'network-policies',
    kubernetes: { kubeconfig: '', namespaces: ['web'], cniEnforces: false },
  });
  expect(spec).toMatchObject({ replicas: 1, strategy: { type: 'Recreate' } });
});

test('the agent for NetworkPolicies may do what it asks for and nothing else, in the namespaces that it is told to protect', async () => {
  const file = 'network-policies/access.yaml';
  const rulesOf = (name: string) =>
    rolesIn(file).find((one) => one.metadata.name === name)?.rules ?? [];
  const bindings = bindingsIn(file);
  const account = { kind: 'ServiceAccount', name: 'network-policies', namespace: 'cybermesh' };
  for (const one of bindings) expect(one.subjects).toEqual([account]);
  expect(workloadIn(AGENT).spec.template.spec.serviceAccountName).toBe(account.name);
  const spaces = bindings.flatMap((one) => one.metadata.namespace ?? []);
  const settings = configOf(AGENT, 'network-policies');
  expect(settings.CYBERMESH_ENFORCER__CONFIG__KUBERNETES__NAMESPACES).toBe(
    `[${spaces.join(', ')}]`,
  );
  const grants = bindings.flatMap(({ roleRef }) =>
    rulesOf(roleRef.name).flatMap(({ apiGroups, resources, verbs }) =>
      resources.flatMap((resource) =>
        verbs.map((verb) => `${verb} ${[...apiGroups, resource].filter(Boolean).join('/')}`),
      ),
    ),
  );
  const kinds = OTHER_KINDS.map(({ group, plural }) => `list ${group}/${plural}`);
  const writing = ['list', 'create', 'patch', 'delete'].map(
    (verb) => `${verb} networking.k8s.io/networkpolicies`,
  );
  const needed = [
    ...writing,
    'list pods',
    'list services',
    'list apps/daemonsets',
    'get configmaps',
    ...kinds,
  ];
  expect([...new Set(grants)].sort()).toEqual([...new Set(needed)].sort());
});

test('a validator is not killed while it converts a long chain, which would begin again each time', () => {
  const [{ startupProbe }] = workloadOf('validator').spec.template.spec.containers;
  expect(startupProbe.periodSeconds * startupProbe.failureThreshold).toBeGreaterThanOrEqual(3_600);
});

test.each([...COMPONENTS.map((one) => `kubernetes/${one}.yaml`), AGENT])(
  'the status of a pod of %s says why its process has refused to start',
  (file) => {
    const [{ terminationMessagePolicy }] = workloadIn(file).spec.template.spec.containers;
    expect(terminationMessagePolicy).toBe('FallbackToLogsOnError');
  },
);

/** The topology and the capabilities of each unit. Capabilities are needed to write firewall rules and to capture packets. */
const UNITS: { readonly [unit: string]: { readonly starts: string; readonly may: string } } = {
  'cybermesh-detector': { starts: '/opt/cybermesh/config/detector.yaml', may: 'CAP_NET_RAW' },
  'cybermesh-validator@': { starts: '/opt/cybermesh/config/validator.yaml', may: '' },
  'cybermesh-enforcer': {
    starts: '/opt/cybermesh/config/enforcer.yaml',
    may: 'CAP_NET_ADMIN CAP_NET_RAW',
  },
  'cybermesh-node@': {
    starts: '/etc/cybermesh/sites.yaml --node north',
    may: 'CAP_NET_ADMIN CAP_NET_RAW',
  },
};
const units = readdirSync(path.join(FOLDER, 'systemd'));
const unitText = (unit: string): string => readFileSync(path.join(FOLDER, 'systemd', unit), 'utf8');

test.each(units)(
  '%s starts its topology with settings that it knows, hardened, and does not restart on a bad configuration',
  async (unit) => {
    const { starts, may } = UNITS[path.basename(unit, '.service')]!;
    const name = starts.includes('--node') ? 'north' : 'v3';
    const text = unitText(unit).replaceAll('%i', name).replaceAll('%H', 'host-7');
    expect(text).toContain(`runtime/index.js start ${starts}\n`);
    const given = [...text.matchAll(/^(?:# )?(?:Environment=)?(CYBERMESH_\w+)=(.+?)\.?$/gm)];
    const env = Object.fromEntries(given.map(([, setting, value]) => [setting, value]));
    const [file = ''] = path.basename(starts).split(' ');
    const set = starts.includes('--node') ? [`node.name=${name}`] : [];
    const topology = await loadTopology(`config/${file}`, { cwd: ROOT, env, set });
    if (!topology.ok) throw new Error(topology.error.map(formatProblem).join('\n'));
    const { dataDir } = topology.value.view.node;
    const [folder] = path.relative('/var/lib', dataDir).split('/');
    expect(text).toContain(`StateDirectory=${folder}\n`);
    const nices = readFileSync(path.join(ROOT, 'config', file), 'utf8').match(/(?<=nice: )-\d+/g);
    if (nices !== null) expect(text).toContain(`\nLimitNICE=${Math.min(...nices.map(Number))}\n`);
    for (const line of [
      'RestartPreventExitStatus=78',
      'DynamicUser=yes',
      'ProtectSystem=strict',
      'NoNewPrivileges=yes',
      `CapabilityBoundingSet=${may}`,
    ]) {
      expect(text.split('\n')).toContain(line);
    }
  },
);

test.skipIf(programOf('systemd-analyze') === undefined)(
  'systemd finds nothing wrong with the units, and little that they expose (needs systemd-analyze)',
  () => {
    const folder = temporaryFolder('cybermesh-units-');
    try {
      const copies = units.map((unit) => {
        const copy = path.join(folder.path, unit);
        writeFileSync(copy, unitText(unit).replaceAll('/opt/cybermesh', ROOT));
        return copy;
      });
      const run = (...args: string[]): string =>
        execFileSync('systemd-analyze', args, {
          encoding: 'utf8',
          stdio: 'pipe',
          timeout: PATIENCE_MS,
        });
      expect(run('verify', '--man=no', ...copies)).toBe('');
      // systemd-analyze rates the exposure from 0 to 100, and exits with 1 above the threshold.
      for (const copy of copies) run('security', '--offline=true', '--threshold=35', copy);
    } finally {
      folder.remove();
    }
  },
);
