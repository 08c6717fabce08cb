/** How the server speaks HTTP: request ids, headers, problems, limits and the log. */
import { randomUUID } from 'node:crypto';
import { type IncomingMessage, STATUS_CODES } from 'node:http';
import type { Socket } from 'node:net';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { IoPort } from '#runtime/actor.ts';
import { MASK } from '#runtime/topology/secrets.ts';
import type { ApiConfig } from '../config.ts';
import type { Self } from '../core.ts';
import { newBudget } from './budget.ts';
import { limitedLog } from './log-limit.ts';
import { isLoopback, namesThisMachine } from './loopback.ts';
import { READING } from './methods.ts';
import { anyOf, plainAddress } from './networks.ts';
import { limitPlaces } from './places.ts';
import { codeOfStatus, PROBLEM_TYPE, type Problem, type ProblemCode, problem } from './problem.ts';
import { newRush } from './shared-answers.ts';

const REQUEST_ID = 'x-request-id';
const LOGGED_CHARACTERS_MAX = 256;
const FEW_A_SECOND = 100;
/** The shortest interval between two readings of the thread's CPU time, each of which is a system call. */
const LOOK_MS = 50;
const RETRY_AFTER_S = 1;

/** Clients put tokens into the query by mistake, and a provider puts the code of a login there. Numbers and flags are harmless. */
const loggedParameter = (text: string): string => {
  const [, name = '', value = ''] = /^(\w{1,16}=)?(.*)/s.exec(text)!;
  return /^(?:\d{0,13}|true|false)$/.test(value) ? text : `${name}${MASK}`;
};

const loggedPath = ({ url }: FastifyRequest): string =>
  url
    .slice(0, LOGGED_CHARACTERS_MAX)
    .replace(/(?<=\?).+/s, (query) => query.split('&').map(loggedParameter).join('&'));

/** Headers for API responses. The dashboard has its own content security policy. */
const SECURITY_HEADERS = {
  'cache-control': 'no-store',
  'content-security-policy': "default-src 'none'; frame-ancestors 'none'",
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
  'x-frame-options': 'DENY',
} as const;

/** Uses the client's request id if it is safe to log, and otherwise creates one. */
export const requestIdOf = (request: IncomingMessage): string => {
  const given = request.headers[REQUEST_ID];
  return typeof given === 'string' && /^[\w.:-]{1,64}$/.test(given) ? given : randomUUID();
};

/** A year. RFC 6797 forbids it over plain HTTP. */
const HSTS = 'max-age=31536000';

export const withHeaders = (request: FastifyRequest, reply: FastifyReply): FastifyReply => {
  if (request.protocol === 'https') reply.header('strict-transport-security', HSTS);
  return reply.headers(SECURITY_HEADERS).header(REQUEST_ID, request.id);
};

export const sendProblem = (
  request: FastifyRequest,
  reply: FastifyReply,
  what: Problem,
): FastifyReply => {
  if (what.status === 503) reply.header('retry-after', RETRY_AFTER_S);
  const body = { ...what, instance: request.url, requestId: request.id };
  return reply.code(what.status).type(PROBLEM_TYPE).send(body);
};

/** A problem that a handler throws. */
export class ProblemError extends Error {
  readonly problem: Problem;
  constructor(...given: Parameters<typeof problem>) {
    super(given[1]);
    this.name = 'ProblemError';
    this.problem = problem(...given);
  }
}

/** Converts an error of the HTTP library into a problem. Returns undefined for an internal error. */
const refusalOf = (error: { statusCode?: number; code?: string; message: string }) => {
  const { statusCode = 500, code, message } = error;
  if (code === 'FST_ERR_HANDLER_TIMEOUT') {
    return problem('unavailable', 'the answer was not ready in time');
  }
  if (code === 'FST_ERR_MAX_PARAM_LENGTH') {
    return problem('uri-too-long', 'a part of the path is longer than any id');
  }
  if (code === 'FST_ERR_BAD_URL') {
    return problem('bad-request', 'the path is not a valid URL: check its percent-encoding');
  }
  return statusCode < 500 ? problem(codeOfStatus(statusCode), message) : undefined;
};

export const errorHandler =
  (port: Pick<IoPort<Self>, 'log' | 'emit'>) =>
  (error: unknown, request: FastifyRequest, reply: FastifyReply): FastifyReply => {
    if (error instanceof ProblemError) return sendProblem(request, reply, error.problem);
    const fault = error instanceof Error ? error : new Error(String(error));
    const refusal = refusalOf(fault);
    if (refusal !== undefined) return sendProblem(request, reply, refusal);
    port.emit('faults', 1);
    port.log('error', 'a request failed with an internal error', {
      requestId: request.id,
      path: loggedPath(request),
      fault: fault.stack ?? fault.message,
    });
    const detail = `the log of the node says more under request id ${request.id}`;
    return sendProblem(request, reply, problem('internal-error', detail));
  };

const CLIENT_FAULTS: { readonly [code: string]: readonly [ProblemCode, string] } = {
  ERR_HTTP_REQUEST_TIMEOUT: ['request-timeout', 'the request was not complete in time'],
  HPE_HEADER_OVERFLOW: ['headers-too-large', 'send fewer or shorter headers'],
};

/** Responds to a malformed HTTP request and closes the connection. */
export const clientError = (error: Error & { readonly code?: string }, socket: Socket): void => {
  // A client whose TLS handshake has failed cannot read a response.
  const isTls = /^ERR_(?:SSL|TLS)/.test(error.code ?? '');
  if (isTls || error.code === 'ECONNRESET' || !socket.writable) {
    socket.destroy();
    return;
  }
  const [code, detail] = CLIENT_FAULTS[error.code ?? ''] ?? ['bad-request', 'not an HTTP request'];
  const what = problem(code, detail);
  const body = JSON.stringify(what);
  socket.end(
    `HTTP/1.1 ${what.status} ${STATUS_CODES[what.status]}\r\ncontent-type: ${PROBLEM_TYPE}\r\n` +
      `content-length: ${Buffer.byteLength(body)}\r\nconnection: close\r\n\r\n${body}`,
  );
  // No timeout applies to the socket any more, and the client may never close its side.
  socket.destroySoon();
};

const PROBES = /\/(?:health|ready)$/;

/** Whether a probe has got a good answer. It comes every few seconds, and would be most of the log. */
const isRoutine = ({ routeOptions, headers }: FastifyRequest, reply: FastifyReply): boolean =>
  reply.statusCode === 200 &&
  reply.raw.writableFinished &&
  headers[REQUEST_ID] === undefined &&
  PROBES.test(routeOptions.url ?? '');

/** Logs a request when it ends. */
const requestLog = (port: IoPort<Self>) => {
  const log = limitedLog(port.log);
  return (request: FastifyRequest, reply: FastifyReply): void => {
    port.emit('request_seconds', reply.elapsedTime / 1000);
    if (isRoutine(request, reply)) return;
    log('info', 'request', {
      requestId: request.id,
      method: request.method,
      path: loggedPath(request),
      status: reply.statusCode,
      ms: Math.round(reply.elapsedTime * 10) / 10,
    });
  };
};

const URGENT = /\/(?:health|ready|session)$/;
const isUrgent = ({ method, routeOptions: { url = '' } }: FastifyRequest): boolean =>
  !READING.has(method) || URGENT.test(url);

/** The CPU budget applies only at a high request rate, so a few users are served even while the thread warms up after a start. */
const budgetOf = (percent: number): ((request: FastifyRequest) => boolean) => {
  const budget = newBudget(percent);
  const isRush = newRush(() => performance.now(), FEW_A_SECOND);
  let lookedMs = Number.NEGATIVE_INFINITY;
  return (request) => {
    const isMany = isRush();
    const atMs = performance.now();
    if (atMs - lookedMs >= LOOK_MS) {
      const { user, system } = process.threadCpuUsage();
      budget.pass(atMs, (user + system) / 1000);
      lookedMs = atMs;
    }
    return !isMany || budget.allows(isUrgent(request));
  };
};

/**
 * Sets up the log and id of each request. Then checks, in this order, the Host header, the client's address, the CPU budget and the
 * number of requests in progress (`stream` has its own limit).
 */
export const guard = (
  app: FastifyInstance,
  config: ApiConfig,
  port: IoPort<Self>,
  stream: string,
): void => {
  const takePlace = limitPlaces(app, config, (count) => port.gauge('requests', count));
  const isAllowed = anyOf(config.allowFrom);
  const hasTime = budgetOf(config.processorPercentMax);
  const logRequest = requestLog(port);
  app.addHook('onRequest', async (request, reply) => {
    withHeaders(request, reply);
    reply.raw.once('close', () => logRequest(request, reply));
    const { host } = request.headers;
    // HTTP/1.0 needs no Host header, and health checks of load balancers send none. A browser always does.
    if (host === undefined && request.raw.httpVersion !== '1.0') {
      throw new ProblemError('bad-request', 'the Host header is missing');
    }
    // With accounts, a foreign Host header gains no access, so it need not be refused.
    if (config.accounts === undefined && host !== undefined && !namesThisMachine(host)) {
      const detail = 'the Host header names another machine: use localhost or 127.0.0.1';
      throw new ProblemError('forbidden', detail);
    }
    if (
      config.allowFrom.length > 0 &&
      !isLoopback(plainAddress(request.ip)) &&
      !isAllowed(request.ip)
    ) {
      throw new ProblemError('forbidden', `${request.ip} is not in api.allowFrom`);
    }
    if (!hasTime(request)) {
      port.emit('refused', 1);
      const detail = `responses already use ${config.processorPercentMax} % of a core; try again`;
      throw new ProblemError('unavailable', detail);
    }
    // Other methods open no stream. Without a place, any number of them could wait for their bodies.
    if (request.method === 'GET' && request.routeOptions.url?.endsWith(stream)) return;
    if (!takePlace(request, reply)) {
      port.emit('refused', 1);
      const detail = `${config.requestsMax} requests are already in progress; try again`;
      throw new ProblemError('unavailable', detail);
    }
  });
};
