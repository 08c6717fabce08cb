/** Kubernetes' own API server with its etcd, on the loopback interface. It has no nodes, so no pod ever runs. */
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdtempSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { freePorts } from '../machine/ports.ts';
import { hasPrograms } from '../machine/programs.ts';
import { runWith } from '../machine/shell.ts';
import { launch, temporaryFolder } from '../node/processes.ts';
import { selfSigned } from '../servers/certificates.ts';
import { kubeconfigWriter } from './server.ts';

export const hasControlPlane = hasPrograms('kube-apiserver', 'etcd', 'kubectl', 'openssl');
export const NEEDS_CONTROL_PLANE = '(needs kube-apiserver, etcd, kubectl and openssl)';

export type ControlPlane = {
  /** Runs kubectl as the administrator, with `input` on its standard input. */
  readonly kubectl: (args: readonly string[], input?: string) => string;
  /** Writes a kubeconfig for the owner of this token, and returns its path. */
  readonly kubeconfigOf: (token: string) => string;
  readonly close: () => Promise<void>;
};

export const startControlPlane = async (): Promise<ControlPlane> => {
  const { path: cwd, remove } = temporaryFolder('cybermesh-control-plane-');
  const port = await freePorts(3);
  const [clients, peers] = [1, 2].map((k) => `http://127.0.0.1:${port + k}`);
  const token = randomUUID();
  execFileSync('openssl', selfSigned('server'), { cwd, stdio: 'pipe' });
  writeFileSync(path.join(cwd, 'tokens'), `${token},admin,admin,system:masters\n`);
  // Both servers are short-lived, so let them collect garbage less often.
  const options = { cwd, env: { ...process.env, GOGC: '400' } };
  const etcd = launch(
    'etcd',
    [
      `--listen-client-urls=${clients}`,
      `--advertise-client-urls=${clients}`,
      `--listen-peer-urls=${peers}`,
      `--initial-advertise-peer-urls=${peers}`,
      `--initial-cluster=default=${peers}`,
    ],
    options,
  );
  const api = launch(
    'kube-apiserver',
    [
      `--etcd-servers=${clients}`,
      `--secure-port=${port}`,
      '--bind-address=127.0.0.1',
      '--advertise-address=127.0.0.1',
      '--endpoint-reconciler-type=none',
      '--tls-cert-file=server.crt',
      '--tls-private-key-file=server.key',
      '--token-auth-file=tokens',
      '--authorization-mode=RBAC',
      '--service-account-issuer=test',
      '--service-account-key-file=server.crt',
      '--service-account-signing-key-file=server.key',
      '--service-cluster-ip-range=10.96.0.0/12',
    ],
    options,
  );
  const close = async (): Promise<void> => {
    for (const one of [api, etcd]) one.signal('SIGKILL');
    await Promise.all([api.done, etcd.done]);
    remove();
  };
  await api.saw(/allocated clusterIPs/).catch(async (fault: unknown) => {
    await close();
    throw fault;
  });
  const url = `https://localhost:${port}`;
  const write = kubeconfigWriter({ url, token }, { ca: path.join(cwd, 'server.crt') });
  const kubeconfigOf = (of: string): string =>
    write(mkdtempSync(path.join(cwd, 'user-')), { token: of });
  const asAdmin = [`--kubeconfig=${kubeconfigOf(token)}`, `--cache-dir=${cwd}`];
  return {
    kubectl: (args, input = '') => runWith(input, 'kubectl', ...asAdmin, ...args),
    kubeconfigOf,
    close,
  };
};
