/** The HTTP server and its routes below /api/v1. */
import type { Server } from 'node:http';
import { Server as TlsServer } from 'node:https';
import fastify, { type FastifyInstance, type FastifyRequest } from 'fastify';
import { withoutByteOrderMark } from '#proto/text.ts';
import type { IoPort } from '#runtime/actor.ts';
import { builtPage } from '#runtime/bundle/page.ts';
import { apiSocket, hostAndPort } from '#runtime/control/api-socket.ts';
import { packageVersion } from '#runtime/package-version.ts';
import { admitBy, type Door, localDoor, type ServedRoute } from './accounts/admission.ts';
import { authorityOf } from './accounts/operator-token.ts';
import { serveOwner, withOwner } from './accounts/owner-socket.ts';
import { addSessionRoutes } from './accounts/session-routes.ts';
import { addAuditLog } from './audit/audit-log.ts';
import { type ApiCall, followCalls, noteChanges } from './audit/calls.ts';
import type { ApiConfig } from './config.ts';
import type { Answer, Self } from './core.ts';
import { boundConnections, nameLostPeers, waitForProxies } from './http/connections.ts';
import {
  clientError,
  errorHandler,
  guard,
  ProblemError,
  requestIdOf,
  sendProblem,
  withHeaders,
} from './http/conventions.ts';
import { csvOf, linkOf } from './http/csv.ts';
import { openEventStream } from './http/event-stream.ts';
import { refuseForgeries } from './http/forgery.ts';
import { dropForwardedPorts } from './http/forwarded.ts';
import { rememberChanges } from './http/idempotency.ts';
import { listen } from './http/listening.ts';
import { follow, liveFrames } from './http/live.ts';
import { limitedLog } from './http/log-limit.ts';
import { anyOf } from './http/networks.ts';
import { allowOrigins } from './http/origins.ts';
import { addPage } from './http/page.ts';
import { problem } from './http/problem.ts';
import { addRoute, type Handler, PREFIX } from './http/routes.ts';
import { shareAnswers } from './http/shared-answers.ts';
import { renewCertificate, secured } from './http/tls.ts';
import { addBrake } from './parts/brake.ts';
import { projectionIn, restartsIn, SHOWN, stagesIn } from './parts/exposition.ts';
import { addGenesis } from './parts/genesis.ts';
import { addParts } from './parts.ts';
import { noParameters, RESOURCES, type Resource } from './requests/decode.ts';
import type { KnownBlocks, Request, SystemFacts } from './requests/request.ts';
import type { HealthView, OverviewView, View } from './views.ts';

/** Clients of this stream stay connected, so they are counted separately from requests. */
const LIVE = '/live';
const JSON_TYPE = 'application/json; charset=utf-8';
const METRICS_TYPE = 'text/plain; version=0.0.4; charset=utf-8';
const CSV_TYPE = 'text/csv; charset=utf-8';
const READING = { role: { GET: 'viewer' } } as const;
const KEEP_ALIVE_MS = 5000;
const CHECK_CONNECTIONS_MS = 500;
const HEADER_BYTES_MAX = 16 << 10;
/** An id has at most 128 bytes, and each takes up to three characters when percent-encoded. */
const PARAM_CHARACTERS_MAX = 384;

export type ApiServer = {
  /** For example http://127.0.0.1:9441/api/v1. */
  readonly url: string;
  readonly close: () => Promise<void>;
};

/** Reports a failed call to the runtime as temporary (503), since the request is not at fault. */
const orUnavailable = async <T>(call: Promise<T>): Promise<T> => {
  try {
    return await call;
  } catch (fault) {
    throw new ProblemError('unavailable', fault instanceof Error ? fault.message : String(fault));
  }
};

const factsOf = async ({ system, node }: IoPort<Self>): Promise<SystemFacts> => {
  const asked = Promise.all([system.figures(SHOWN), system.notices()]);
  const [figures, notices] = await orUnavailable(asked);
  return {
    node: node.name,
    stages: stagesIn(figures),
    restarts: restartsIn(figures),
    projection: projectionIn(figures),
    notices,
  };
};

const newApp = (config: ApiConfig, port: IoPort<Self>): FastifyInstance => {
  const onError = errorHandler(port);
  const { tls, trustedProxies } = config;
  const http = {
    maxHeaderSize: HEADER_BYTES_MAX,
    connectionsCheckingInterval: Math.min(CHECK_CONNECTIONS_MS, config.requestMs),
    headersTimeout: config.requestMs,
    requireHostHeader: false,
  };
  const app = fastify({
    logger: false,
    genReqId: requestIdOf,
    bodyLimit: config.bodyBytesMax,
    requestTimeout: config.requestMs,
    // The timeout for receiving a request must fire before the timeout for handling it.
    handlerTimeout: config.requestMs + 2 * CHECK_CONNECTIONS_MS,
    keepAliveTimeout: KEEP_ALIVE_MS,
    forceCloseConnections: true,
    routerOptions: { maxParamLength: PARAM_CHARACTERS_MAX },
    // No hook runs for a request that the router rejects.
    frameworkErrors: (error, request, reply) => {
      withHeaders(request, reply);
      onError(error, request, reply);
    },
    clientErrorHandler: clientError,
    trustProxy: trustedProxies.length > 0 && [...trustedProxies],
    ...(tls === undefined
      ? { http }
      : { https: { ...http, ...secured(tls), handshakeTimeout: config.requestMs } }),
  }) as FastifyInstance;
  if (tls !== undefined && app.server instanceof TlsServer) {
    renewCertificate(app.server, tls, (what, fault) => port.log('error', what, { fault }));
  }
  nameLostPeers(app);
  if (trustedProxies.length > 0) {
    dropForwardedPorts(app);
    waitForProxies(app.server, anyOf(trustedProxies));
  }
  boundConnections(app.server, config.connectionsMax);
  app.setErrorHandler(onError);
  app.setNotFoundHandler((request, reply) => {
    const detail = `there is no ${request.url.split('?')[0]}; everything is below ${PREFIX}`;
    return sendProblem(request, reply, problem('not-found', detail));
  });
  // Bodies of any type are read as bytes, up to the limit. A route that takes a body parses it itself.
  app.removeAllContentTypeParsers();
  app.addContentTypeParser(
    '*',
    { parseAs: 'buffer' },
    async (_request: FastifyRequest, body: Buffer) => withoutByteOrderMark(body),
  );
  return app;
};

const plainly = (request: { readonly query: unknown }): void => {
  const query = noParameters(request.query);
  if (!query.ok) throw new ProblemError('bad-parameter', query.error.detail, query.error);
};

type Ask = (request: Request) => Promise<Answer>;

const addResource = (app: FastifyInstance, { path, decode }: Resource, ask: Ask): void => {
  const answer: Handler = async (request, reply) => {
    const decoded = decode(request.params, request.query);
    if (!decoded.ok) return sendProblem(request, reply, decoded.error);
    const answer = await ask(decoded.value);
    if (answer.kind === 'problem') return sendProblem(request, reply, answer.problem);
    const { format } = request.query as { readonly format?: unknown };
    if (format !== 'csv') return answer.view;
    const link = linkOf(answer.view);
    if (link !== undefined) reply.header('link', link);
    return reply.type(CSV_TYPE).send(csvOf(answer.view));
  };
  addRoute(app, path, { GET: answer }, READING);
};

const addSystemRoutes = (app: FastifyInstance, port: IoPort<Self>): void => {
  const health: Handler = async (request): Promise<HealthView> => {
    plainly(request);
    return { status: 'ok', node: port.node.name };
  };
  const metrics: Handler = async (request, reply) => {
    plainly(request);
    const text = await orUnavailable(port.system.metrics());
    return reply.type(METRICS_TYPE).send(text);
  };
  const tree: Handler = async (request) => {
    plainly(request);
    return orUnavailable(port.system.tree());
  };
  /** The OpenAPI document is cached, because it takes a tenth of a second to build and never changes. A failure is not cached. */
  let described: Promise<string> | undefined;
  const describe = async (): Promise<string> => {
    const { openApi } = await import('./requests/openapi.ts');
    return JSON.stringify(openApi(packageVersion(), PREFIX));
  };
  const description: Handler = async (request, reply) => {
    plainly(request);
    described ??= describe().catch((fault: unknown) => {
      described = undefined;
      throw fault;
    });
    return reply.type(JSON_TYPE).send(await described);
  };
  addRoute(app, '/health', { GET: health }, READING);
  addRoute(app, '/metrics', { GET: metrics }, READING);
  addRoute(app, '/runtime/tree', { GET: tree }, READING);
  addRoute(app, '/openapi.json', { GET: description }, READING);
};

const addOverview = (
  app: FastifyInstance,
  config: ApiConfig,
  port: IoPort<Self>,
  ask: Ask,
): void => {
  let known: KnownBlocks | undefined;
  const overview = async (): Promise<View> => {
    const system = await factsOf(port);
    const answer = await ask({ kind: 'overview', system, ...(known && { known }) });
    if (answer.kind === 'view') {
      const { height, stateRoot, blocks } = answer.view as OverviewView;
      known = { height, stateRoot, blocks };
      return answer.view;
    }
    const { detail, status: _, ...rest } = answer.problem;
    throw new ProblemError('unavailable', detail, rest);
  };
  const shown: Handler = async (request) => {
    plainly(request);
    return overview();
  };
  addRoute(app, '/dashboard/overview', { GET: shown }, READING);
  const frames = liveFrames(overview, config.liveMs, (reason) =>
    port.log('debug', 'no overview for the live stream', { reason: String(reason) }),
  );
  let clients = 0;
  const live: Handler = async (request, reply) => {
    plainly(request);
    if (clients >= config.liveClientsMax) {
      const detail = `${config.liveClientsMax} clients follow the live stream already`;
      return sendProblem(request, reply, problem('unavailable', detail));
    }
    clients += 1;
    port.gauge('live_clients', clients);
    follow(frames, openEventStream(reply), () => {
      clients -= 1;
      port.gauge('live_clients', clients);
    });
    return reply;
  };
  addRoute(app, LIVE, { GET: live }, { ...READING, isStream: true });
};

/** Resolves when the call is in the audit log, or when the client should no longer wait for that. */
type Record = (call: ApiCall) => Promise<void>;

/** Every attempted change and every refusal passes through here. */
const tellingOfCalls = (port: IoPort<Self>, record: Record): Record => {
  const log = limitedLog(port.log);
  return async (call) => {
    if (call.outcome === 'refused') {
      if (call.method !== 'GET') port.emit('writes_refused', 1);
      log('warn', 'a call is refused', { ...call });
    }
    await record(call);
  };
};

const REMEDIES: { readonly [code: string]: string } = {
  EADDRINUSE: 'the port is in use: stop what listens there, or choose another',
  EACCES: 'the port may not be opened by this user: choose one above 1023',
  EADDRNOTAVAIL: 'this machine has no such address: use 127.0.0.1',
};

const addressOf = (server: Server, host: string, scheme: string): string => {
  const address = server.address();
  const port = typeof address === 'object' && address !== null ? address.port : 0;
  return `${scheme}://${hostAndPort(host, port)}${PREFIX}`;
};

/** Loads the code for accounts only if they are configured. */
const doorOf = async (
  app: FastifyInstance,
  config: ApiConfig,
  port: IoPort<Self>,
): Promise<Door> => {
  const { accounts, operatorTokenFile } = config;
  const authority = authorityOf(operatorTokenFile, port.now, (fault) =>
    port.log('error', 'the API is read-only', { fault }),
  );
  if (accounts === undefined) return localDoor(authority, operatorTokenFile !== undefined);
  const { openDoor } = await import('./accounts/door.ts');
  return openDoor(app, config, accounts, port, authority);
};

type Built = { readonly app: FastifyInstance; readonly routes: readonly ServedRoute[] };

/** Builds the server without starting to listen. */
export const buildServer = async (
  config: ApiConfig,
  port: IoPort<Self>,
  ask: Ask,
  record: Record = async () => undefined,
  note: Record = async () => undefined,
): Promise<Built> => {
  const app = newApp(config, port);
  followCalls(app, port.now, tellingOfCalls(port, record));
  guard(app, config, port, LIVE);
  refuseForgeries(app, config.allowedOrigins);
  await allowOrigins(app, config.allowedOrigins);
  rememberChanges(app, port.now);
  shareAnswers(app, port.now);
  const door = await doorOf(app, config, port);
  const routes = admitBy(app, withOwner(door.admission), config.liveMs);
  noteChanges(app, port.now, note);
  addSystemRoutes(app, port);
  addOverview(app, config, port, ask);
  for (const resource of RESOURCES) addResource(app, resource, ask);
  addBrake(app, ask);
  addSessionRoutes(app, door);
  addAuditLog(app, port);
  addGenesis(app, port.node.genesis, plainly);
  addPage(app, builtPage);
  addParts(app, config, port, ask);
  return { app, routes };
};

/** Rejects with an error that names the address and the remedy if the address cannot be bound. */
export const openServer = async (
  config: ApiConfig,
  port: IoPort<Self>,
  ask: Ask,
  record: Record,
  note: Record,
): Promise<ApiServer> => {
  const { app } = await buildServer(config, port, ask, record, note);
  try {
    await listen(app, config.host, config.port);
  } catch (cause) {
    const { code = '', message } = cause as NodeJS.ErrnoException;
    const remedy = REMEDIES[code] ?? message;
    const setting = `${port.path}.config.port`;
    const text = `the API cannot listen on ${config.host}:${config.port}: ${remedy} (${setting})`;
    throw new Error(text, { cause });
  }
  const isOpen = config.tls === undefined && config.accounts === undefined;
  const owner = isOpen
    ? undefined
    : await serveOwner(app, apiSocket(port.node.dataDir, port.path)).catch(
        (fault: Error) =>
          void port.log('warn', 'commands and probes cannot read the API', {
            fault: fault.message,
          }),
      );
  return {
    url: addressOf(app.server, config.host, config.tls === undefined ? 'http' : 'https'),
    close: async () => {
      await owner?.close();
      await app.close();
    },
  };
};
