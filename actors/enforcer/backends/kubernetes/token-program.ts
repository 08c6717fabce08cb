/** The program that a kubeconfig names for the token: what it is told, how it is ended, and why it has failed. */

import type { ChildProcess } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import type { Cluster, KubeConfig } from '@kubernetes/client-node';
import { readNamed } from '#native/named-read.ts';

/** What the client drops from a kubeconfig's clusters when it loads them. */
export type Clusters = {
  readonly clusters?: readonly {
    readonly name: string;
    readonly cluster: {
      readonly 'disable-compression'?: boolean;
      readonly extensions?: readonly { readonly name: string; readonly extension: unknown }[];
    };
  }[];
};

const EXTENSION = 'client.authentication.k8s.io/exec';

const clusterInfo = (cluster: Cluster, { clusters }: Clusters): object => {
  const { caData, caFile } = cluster;
  const written = clusters?.find(({ name }) => name === cluster.name)?.cluster;
  return {
    server: cluster.server,
    'tls-server-name': cluster.tlsServerName,
    'insecure-skip-tls-verify': cluster.skipTLSVerify || undefined,
    'certificate-authority-data': caFile ? readNamed(caFile).toString('base64') : caData,
    'proxy-url': cluster.proxyUrl,
    'disable-compression': written?.['disable-compression'],
    config: written?.extensions?.find(({ name }) => name === EXTENSION)?.extension,
  };
};

/** Sets the variable through which kubectl passes its request, and which the client omits. A value in the kubeconfig overrides it. */
export const informPrograms = (config: KubeConfig, written: Clusters): void => {
  for (const { exec } of config.users) {
    // A program may reject a request without a version, although it works without any request.
    if (!exec?.apiVersion) continue;
    const request = {
      name: 'KUBERNETES_EXEC_INFO',
      // The client reads this when it starts the program, by which time the context has been chosen.
      get value(): string {
        const { apiVersion, provideClusterInfo } = exec;
        const cluster = provideClusterInfo
          ? clusterInfo(config.getCurrentCluster()!, written)
          : undefined;
        const spec = { interactive: false, cluster };
        return JSON.stringify({ apiVersion, kind: 'ExecCredential', spec });
      },
    };
    exec.env = [request].concat(exec.env ?? []);
  }
};

const childrenOf = (pid: number): readonly number[] => {
  try {
    return readdirSync(`/proc/${pid}/task`).flatMap((thread) => {
      const listed = readFileSync(`/proc/${pid}/task/${thread}/children`, 'utf8');
      return listed.match(/\d+/g)?.map(Number) ?? [];
    });
  } catch {
    return []; // It has just ended.
  }
};

const killTree = (pid: number): void => {
  const children = childrenOf(pid);
  try {
    process.kill(pid, 'SIGKILL');
  } catch {
    // It has just ended, or it runs as another user.
  }
  for (const child of children) killTree(child);
};

/**
 * The program is often a wrapper, and what hangs is a program that it has started. A process group of their own would keep Ctrl-C
 * from them, so they are looked up instead.
 */
export const endProgram = ({ pid, exitCode, signalCode, stdio }: ChildProcess): void => {
  if (pid !== undefined && exitCode === null && signalCode === null) killTree(pid);
  // A process that has left its parent may keep the pipes open.
  for (const pipe of stdio) pipe?.destroy();
};

/** The client reports only what the program wrote to stderr, which may be nothing, and throws over output of another shape. */
export const failureOf = (program: ChildProcess | undefined, why: Error): string => {
  if (program === undefined) return why.message;
  const { spawnfile, exitCode, signalCode } = program;
  if (why instanceof SyntaxError || why instanceof TypeError) {
    return `${spawnfile} printed no ExecCredential`;
  }
  if (why.message.trim() !== '') return why.message;
  return `${spawnfile} ${signalCode === null ? `exited with code ${exitCode}` : `was ended by ${signalCode}`}`;
};
