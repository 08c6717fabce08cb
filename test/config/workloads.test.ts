/** What the platform gives to each manifest and unit, compared with what its topology needs. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { loadTopology } from '#runtime/topology/load.ts';
import { formatProblem } from '#runtime/topology/problem.ts';
import { actorsOf, type TopologyView } from '#runtime/topology/view.ts';
import { ROOT } from '#test/kit/node/processes.ts';
import { FOLDER, manifestsOf, workloadIn } from './manifests.ts';

type Workload = {
  readonly words: string;
  readonly env: Record<string, string>;
  /** The files outside the package that the process can use. */
  readonly files: readonly string[];
  readonly writable: readonly string[];
};

const textOf = (file: string): string => readFileSync(path.join(FOLDER, file), 'utf8');
const filesIn = (folder: string): string[] =>
  readdirSync(path.join(FOLDER, folder)).map((file) => `${folder}/${file}`);
const found = (text: string, pattern: RegExp): string[] =>
  [...text.matchAll(pattern)].map(([, part]) => part!);

const MANIFESTS = ['kubernetes', 'network-policies'].flatMap(filesIn);
/** What the comments of the manifests tell the operator to put into each Secret and ConfigMap. */
const CONTENTS: Record<string, string> = {
  'cybermesh-genesis': 'genesis.json',
  detector: 'detector.pem',
  enforcer: 'enforcer.pem',
  'network-policies': 'enforcer.pem',
};

const podOf = (file: string): Workload => {
  const { spec } = workloadIn(file).spec.template;
  const [main] = spec.containers;
  const volumeOf = (name: string) => spec.volumes.find((one) => one.name === name);
  const mounted = ({ volumeMounts }: typeof main): string[] =>
    volumeMounts.flatMap(({ name, mountPath }) => {
      const { secret, configMap, projected } = volumeOf(name) ?? {};
      const names = projected?.sources.map((one) => one.secret.items[0].path);
      const only = CONTENTS[secret?.secretName ?? configMap?.name ?? ''];
      return (names ?? (only ? [only] : [])).map((one) => `${mountPath}/${one}`);
    });
  const wordsOf = ({ command, args }: typeof main): string =>
    [...command, ...(args ?? [])].join(' ').replaceAll('$name', 'v3');
  const copied = (spec.initContainers ?? []).flatMap((init) => {
    const [, from = '', to] = /install -m 0600 (\S+) (\S+)/.exec(wordsOf(init)) ?? [];
    return mounted(init).includes(from) ? [`${to}${path.basename(from)}`] : [];
  });
  // A key that the group can read is refused, and a mounted one belongs to root.
  const takesMountedKeys = main.securityContext.runAsUser === 0 && !spec.securityContext.fsGroup;
  const maps = MANIFESTS.flatMap(manifestsOf).filter(({ kind }) => kind === 'ConfigMap');
  const shared = main.envFrom.map(
    ({ configMapRef }) => maps.find(({ metadata }) => metadata.name === configMapRef.name)!.data,
  );
  const own = Object.fromEntries(main.env.map(({ name, value }) => [name, value ?? 'node-7']));
  return {
    words: wordsOf(main),
    env: Object.assign({}, ...shared, own),
    files: [...copied, ...mounted(main).filter((one) => takesMountedKeys || !one.endsWith('.pem'))],
    writable: main.volumeMounts.filter((one) => !one.readOnly).map((one) => one.mountPath),
  };
};

/** The keys that docs/sites.md has the operator make. */
const SITE_KEYS = ['node.pem', 'keys/detector.pem', 'keys/enforcer.pem'];
const CENTER_KEYS = ['node.pem', ...[1, 2, 3, 4].map((k) => `keys/v${k}.pem`)];

const unitOf = (file: string, instance: string): Workload => {
  const text = textOf(file).replaceAll('%i', instance).replaceAll('%H', 'host-7');
  const [state] = found(text, /^StateDirectory=(.+)$/gm).map((one) => `/var/lib/${one}`);
  const words = found(text, /^ExecStart=(.+)$/gm)[0]!;
  const keys = words.includes('--node')
    ? (instance === 'center' ? CENTER_KEYS : SITE_KEYS).map((one) => `${state}/${instance}/${one}`)
    : found(text, /^# The key is (\S+),/gm);
  return {
    words,
    env: Object.fromEntries(found(text, /^Environment=(.+)$/gm).map((one) => one.split('='))),
    files: ['/etc/cybermesh/genesis.json', ...keys],
    writable: [state!, ...(text.includes('\nPrivateTmp=yes\n') ? ['/tmp'] : [])],
  };
};

const viewOf = async ({ words, env }: Pick<Workload, 'words' | 'env'>): Promise<TopologyView> => {
  const [file] = found(words, /(\w+\.yaml)/g);
  const names = found(words, /--node (\S+)/g).map((name) => `node.name=${name}`);
  const set = [...names, ...found(words, /--set (\S+)/g)];
  const topology = await loadTopology(`config/${file}`, { cwd: ROOT, env, set });
  if (!topology.ok) throw new Error(topology.error.map(formatProblem).join('\n'));
  return topology.value.view;
};

/** The files that settings name, at any depth. Only keys and rule files may be relative in what is shipped. */
const filesNamedIn = (config: unknown, dataDir: string): string[] =>
  Object.entries(config ?? {}).flatMap(([name, value]) => {
    if (typeof value === 'object') return filesNamedIn(value, dataDir);
    if (typeof value !== 'string' || value === '') return [];
    if (name === 'key') return [path.resolve(dataDir, 'keys', value)];
    if (name === 'file') return [path.resolve(ROOT, 'config', value)];
    return /File$|^(?:path|models|kubeconfig|ca|cert)$/.test(name) ? [value] : [];
  });

const WORKLOADS = [
  ...MANIFESTS.filter((file) => textOf(file).includes('containers:')).map(
    (file) => [file, () => podOf(file)] as const,
  ),
  ...filesIn('systemd').flatMap((file) =>
    (file.includes('node@') ? ['north', 'center'] : ['v1']).map(
      (instance) => [file.replace('@', `@${instance}`), () => unitOf(file, instance)] as const,
    ),
  ),
];

test.each(WORKLOADS)(
  '%s provides every file that its actors read, and lets them write their folders',
  async (_, made) => {
    const { files, writable, ...start } = made();
    const { node, genesis, actors } = await viewOf(start);
    const read = [
      genesis.file,
      ...(start.words.includes('--node') ? [`${node.dataDir}/node.pem`] : []),
      ...actors.flatMap(({ config }) => filesNamedIn(config, node.dataDir)),
    ];
    const isPackaged = (file: string): boolean =>
      file.startsWith(path.join(ROOT, 'config')) && existsSync(file);
    expect(read.filter((file) => !files.includes(file) && !isPackaged(file))).toEqual([]);
    const isWritable = (folder: string): boolean =>
      writable.some((one) => `${folder}/`.startsWith(`${one}/`));
    expect([node.dataDir, '/tmp'].filter((folder) => !isWritable(folder))).toEqual([]);
  },
);

test('the agents have the memory that they were measured to need', () => {
  const rows = readFileSync(path.join(ROOT, 'docs/kubernetes.md'), 'utf8').matchAll(
    /^\| `(\S+\.yaml)` \| (\d+) MiB \| (\d+) MiB \|/gm,
  );
  const measured = [...rows];
  expect(measured).toHaveLength(2);
  const mibOf = (text = ''): number => Number.parseInt(text, 10) * (text.endsWith('Gi') ? 1024 : 1);
  for (const [, file, lasting, peak] of measured) {
    const [{ resources }] = workloadIn(file!).spec.template.spec.containers;
    expect.soft(mibOf(resources.requests.memory), file).toBeGreaterThan(Number(lasting));
    expect.soft(mibOf(resources.limits.memory), file).toBeGreaterThan(Number(peak));
  }
});

test.each([
  ['systemd/cybermesh-enforcer.service', ''],
  ['systemd/cybermesh-node@.service', 'north'],
])('the README has an emergency brake that empties the firewall of %s', async (file, instance) => {
  const unit = unitOf(file, instance);
  const data = unit.env.CYBERMESH_NODE__DATADIR!;
  const brakes = found(textOf('README.md'), /^node runtime panic (.+)$/gm);
  const words = brakes.find((one) => one.includes(` --data ${data} `));
  expect(words).toBeDefined();
  const braked = await viewOf({ words: words!, env: { CYBERMESH_NODE__DATADIR: data } });
  expect(braked.node.dataDir).toBe((await viewOf(unit)).node.dataDir);
  expect(actorsOf(braked, 'enforcer')).toMatchObject([{ config: { backend: 'nftables' } }]);
});
