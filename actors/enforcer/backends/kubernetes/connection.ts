/**
 * Configures the official Kubernetes client with deadlines, a shared connection and retries, which it does not have by
 * default.
 */

import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import path from 'node:path';
import type {
  ApiException,
  ApisApi,
  AppsV1Api,
  CoreV1Api,
  CustomObjectsApi,
  KubeConfig,
  NetworkingV1Api,
  RequestContext,
  ResponseContext,
} from '@kubernetes/client-node';
import { trustIn } from '#native/authorities.ts';
import { readNamed } from '#native/named-read.ts';
import { err, ok, type Result } from '#proto/result.ts';
import type { Fault } from '../backend.ts';
import { type ApiFault, answerFault, connectionFault, credentialsFault } from './faults.ts';
import { type Clusters, endProgram, failureOf, informPrograms } from './token-program.ts';

export type ConnectionOptions = {
  /** Path of the kubeconfig file. If it is '', the service account of this process's pod is used. */
  readonly kubeconfig: string;
  /** Name of the context in the file. With '' the current context of the file is used. */
  readonly context: string;
  /** How long one request may take. No retry of a call begins after that time. */
  readonly timeoutMs: number;
};

export type Clients = {
  readonly groups: ApisApi;
  readonly apps: AppsV1Api;
  readonly core: CoreV1Api;
  readonly custom: CustomObjectsApi;
  readonly networking: NetworkingV1Api;
};

export type Connection = {
  readonly call: <T>(
    what: string,
    work: (clients: Clients) => Promise<T>,
  ) => Promise<Result<T, ApiFault>>;
  readonly close: () => Promise<void>;
};

type Client = typeof import('@kubernetes/client-node');
type Dispatcher = NonNullable<ReturnType<RequestContext['getDispatcher']>>;

const ATTEMPTS_MAX = 5;
const ACCOUNT_TOKEN = '/var/run/secrets/kubernetes.io/serviceaccount/token';
/** The API server takes an apply as YAML only. The client sends JSON, which is valid YAML. */
const APPLY = 'application/apply-patch+yaml';

const bad = (reason: string): Result<never, Fault> => err({ code: 'bad-kubeconfig', reason });

type Users = {
  readonly users?: readonly {
    readonly name: string;
    readonly user?: { readonly tokenFile?: string };
  }[];
};

/** The client ignores a user's `tokenFile`, which kubectl prefers to `token`. It gets the file in the form that it uses in a pod. */
const addTokenFiles = (config: KubeConfig, { users }: Users, file: string): void => {
  config.users = config.users.map((one) => {
    const named = users?.find(({ name }) => name === one.name)?.user?.tokenFile;
    if (!named) return one;
    const tokenFile = path.resolve(path.dirname(file), named);
    if (one.token && !existsSync(tokenFile)) return one;
    return { ...one, token: '', authProvider: { name: 'tokenFile', config: { tokenFile } } };
  });
};

/** kubectl finds a program such as `./bin/token` from the folder of the kubeconfig. The client looks only in the working directory. */
const placePrograms = ({ users }: KubeConfig, file: string): void => {
  for (const { exec } of users) {
    if (typeof exec?.command !== 'string' || !exec.command.includes('/')) continue;
    const beside = path.resolve(path.dirname(file), exec.command);
    if (existsSync(beside)) exec.command = beside;
  }
};

/** The authority of a cluster may be an intermediate one, which kubectl accepts. The client passes on only the TLS options that it knows. */
const trustAuthorities = (config: KubeConfig): void => {
  const optionsOf = config.createDispatcherOptions.bind(config);
  config.createDispatcherOptions = (cluster, given) => {
    const made = optionsOf(cluster, given);
    if (made.type === 'none') return made;
    Object.assign(made.type === 'agent' ? made.connect : made.requestTls, trustIn(given.ca));
    return made;
  };
};

/** Loads the configured context, and reports what is wrong with it before the first call is made. */
const loaded = (
  client: Client,
  { kubeconfig, context }: ConnectionOptions,
): Result<KubeConfig, Fault> => {
  const config = new client.KubeConfig();
  trustAuthorities(config);
  if (kubeconfig === '') {
    if (!existsSync(ACCOUNT_TOKEN) || process.env.KUBERNETES_SERVICE_HOST === undefined) {
      return bad(
        `this process runs in no pod with a service account (${ACCOUNT_TOKEN}): name a file in kubernetes.kubeconfig`,
      );
    }
    config.loadFromCluster();
    return ok(config);
  }
  try {
    const text = readNamed(kubeconfig).toString();
    config.loadFromString(text);
    config.makePathsAbsolute(path.dirname(kubeconfig));
    const written = client.loadYaml<Users & Clusters>(text);
    addTokenFiles(config, written, kubeconfig);
    informPrograms(config, written);
    placePrograms(config, kubeconfig);
  } catch (fault) {
    return bad(`${kubeconfig} cannot be read: ${(fault as Error).message.split('\n')[0]}`);
  }
  if (context !== '') config.setCurrentContext(context);
  if (config.getCurrentCluster() === null || config.getCurrentUser() === null) {
    const known = config.getContexts().map(({ name }) => name);
    return bad(
      `${kubeconfig} has no context "${config.getCurrentContext() ?? ''}" with a cluster and a user; it has ${known.join(', ') || 'none'}: set kubernetes.context`,
    );
  }
  return ok(config);
};

/** The client could not prepare a request from the kubeconfig, so the server has not been asked. */
class NoCredentials extends Error {}

/**
 * A kubeconfig may name a program that prints the token. The client waits for it without a limit, and has no option for one, so its
 * function that starts the program is replaced.
 */
const authenticate = (config: KubeConfig, context: RequestContext, timeoutMs: number) =>
  new Promise<void>((resolve, reject) => {
    let program: ChildProcess | undefined;
    const fail = (reason: string): void => reject(new NoCredentials(reason));
    const timer = setTimeout(() => {
      if (program !== undefined) endProgram(program);
      fail(`it took longer than ${timeoutMs} ms`);
    }, timeoutMs);
    const { authenticators } = config as unknown as { readonly authenticators: readonly object[] };
    Object.assign(authenticators.find((one) => 'execFn' in one)!, {
      execFn: (command: string, args: readonly string[], given: SpawnOptions) => {
        program = spawn(command, args, given);
        return program;
      },
    });
    config
      .applySecurityAuthentication(context)
      .then(resolve, (why: Error) => fail(failureOf(program, why)))
      .finally(() => clearTimeout(timer));
  });

/** Adds the user's credentials to each request. */
const credentials = (client: Client, options: ConnectionOptions, first: KubeConfig) => {
  // Somebody may switch the file to another cluster while the agent runs. The agent stays with its own.
  const pinned = { ...options, context: first.getCurrentContext() };
  const { server } = first.getCurrentCluster()!;
  let config = first;
  let isStale = false;
  return {
    getName: () => first.getName(),
    applySecurityAuthentication: async (context: RequestContext): Promise<void> => {
      if (isStale) {
        const again = loaded(client, pinned);
        if (again.ok && again.value.getCurrentCluster()!.server === server) config = again.value;
        isStale = false;
      }
      await authenticate(config, context, options.timeoutMs);
    },
    /** Makes the next request read the kubeconfig again, which usually contains the token and the certificates. */
    forget: (): void => {
      isStale = true;
    },
  };
};

const notKubernetes = (what: string): Error =>
  new Error(`the answer (${what}) is not that of a Kubernetes API server`);

/** The client takes any JSON for the object that it expects. Every answer of an API server names its kind. */
const checked = <T>(answer: T): T => {
  if (answer instanceof Object && 'kind' in answer) return answer;
  throw notKubernetes('JSON without a kind');
};

/** Changes each request: a patch becomes an apply, and all requests have a deadline and share a connection. */
const requests = (timeoutMs: number) => {
  let dispatcher: Dispatcher | undefined;
  return {
    pre: async (context: RequestContext) => {
      if (context.getHttpMethod() === 'PATCH') context.setHeaderParam('Content-Type', APPLY);
      context.setSignal(AbortSignal.timeout(timeoutMs));
      // By default the client opens a new connection for each request and leaves it open.
      dispatcher ??= context.getDispatcher();
      if (dispatcher !== undefined) context.setDispatcher(dispatcher);
      return context;
    },
    // The login page of a proxy, for example.
    post: async (context: ResponseContext) => {
      const type = context.headers['content-type'] ?? 'no content type';
      if (context.httpStatusCode >= 300 || type.includes('json')) return context;
      throw notKubernetes(type);
    },
    /** Closes the connection, so that the next request reads the certificates again. */
    forget: (): Promise<void> => {
      const old = dispatcher;
      dispatcher = undefined;
      return old?.destroy() ?? Promise.resolve();
    },
  };
};

const isAnswer = (error: unknown): error is ApiException<unknown> =>
  error instanceof Error && 'code' in error && 'headers' in error;

const wait = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** The library takes a second to load, so it is imported only when this backend is used. */
export const connect = async (options: ConnectionOptions): Promise<Result<Connection, Fault>> => {
  const client = await import('@kubernetes/client-node');
  const found = loaded(client, options);
  if (!found.ok) return found;
  const config = found.value;
  const { server } = config.getCurrentCluster()!;
  const { timeoutMs } = options;
  const middleware = requests(timeoutMs);
  const user = credentials(client, options, config);
  const forget = (): Promise<void> => {
    user.forget();
    return middleware.forget();
  };
  const settings = client.createConfiguration({
    baseServer: new client.ServerConfiguration(server, {}),
    authMethods: { default: user },
    promiseMiddleware: [middleware],
  });
  const clients: Clients = {
    groups: new client.ApisApi(settings),
    apps: new client.AppsV1Api(settings),
    core: new client.CoreV1Api(settings),
    custom: new client.CustomObjectsApi(settings),
    networking: new client.NetworkingV1Api(settings),
  };
  const once = async <T>(what: string, work: (clients: Clients) => Promise<T>) => {
    try {
      return ok(checked(await work(clients)));
    } catch (error) {
      if (!isAnswer(error)) {
        await forget();
        return err(
          error instanceof NoCredentials
            ? credentialsFault(config.getCurrentUser()!.name, error.message)
            : connectionFault(what, server, error),
        );
      }
      const { code: status, body, headers } = error;
      // The certificate or the token may have expired, so both are read again.
      if (status === 401) await forget();
      return err(answerFault(what, { status, body, headers }));
    }
  };
  return ok({
    call: async (what, work) => {
      const endMs = performance.now() + timeoutMs;
      for (let attempt = 1; ; attempt++) {
        const done = await once(what, work);
        // The credentials are read anew for the next attempt, and may have been renewed since the last call.
        if (!done.ok && done.error.status === 401 && attempt === 1) continue;
        if (done.ok || done.error.retryMs === undefined || attempt === ATTEMPTS_MAX) return done;
        const waitMs = Math.max(done.error.retryMs, 1) * (done.error.status === 429 ? 1 : attempt);
        if (performance.now() + waitMs >= endMs) return done;
        await wait(waitMs);
      }
    },
    close: middleware.forget,
  });
};
