/** Collects the API calls that are audited: every attempted change and every refusal. */

import { randomUUID } from 'node:crypto';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { pause } from '#native/pause.ts';
import { parseJsonObject } from '#proto/json.ts';
import { newLru, peek, touch } from '#proto/lru.ts';
import { INTERRUPTED } from '../../audit/protocol.ts';
import { UNFINISHED } from '../../enforcer/protocol.ts';
import { type Identity, isOfSession } from '../accounts/identity.ts';
import { READING } from '../http/methods.ts';
import { TARGETS_MAX } from '../requests/bodies.ts';
import type { OrderOutcome } from '../views.ts';

const PATH_CHARACTERS_MAX = 256;
/** Begins a session, although its method is GET. */
const PROVIDER_LOGIN = '/login/oidc/callback';
/** The caller is not authenticated, not authorised, or rate-limited. */
const REFUSALS: ReadonlySet<number> = new Set([401, 403, 429]);
/** The routes that load balancers and monitors call every few seconds. */
const POLLED = /^\/api\/v1\/(?:health|ready|metrics)$/;
const POLL_TOLD_MS = 3_600_000;
const POLLERS_MAX = 1024;
const BRAKE = '/control/kill-switch';
/** How long a change waits for its note to be on disk. */
const NOTE_MS = 1000;

export type ApiCall = {
  readonly atMs: number;
  readonly requestId: string;
  /** undefined for an anonymous caller. */
  readonly identity: Identity | undefined;
  /** The client's address. */
  readonly address: string;
  readonly method: string;
  /** The route pattern, e.g. /api/v1/policies/:id; '' if no route matched. */
  readonly route: string;
  /** The requested path, without the query. */
  readonly path: string;
  /** The addresses and networks that the body of an order names. */
  readonly targets?: readonly string[];
  readonly outcome: 'done' | 'refused' | 'failed';
  readonly status: number;
  /** The reason that the client gave, or the error that it received. */
  readonly reason: string;
  /** The name of the call's note in the journal, if it was admitted to change something. */
  readonly note?: string;
};

const outcomeOf = ({ statusCode }: FastifyReply): ApiCall['outcome'] => {
  if (REFUSALS.has(statusCode)) return 'refused';
  return statusCode < 400 ? 'done' : 'failed';
};

/** Returns no fields for anything but a JSON object. */
const fieldsOf = (json: unknown): { readonly [name: string]: unknown } => {
  const bytes = typeof json === 'string' ? new TextEncoder().encode(json) : json;
  const parsed = bytes instanceof Uint8Array ? parseJsonObject(bytes) : undefined;
  return parsed?.ok === true ? parsed.value : {};
};

const textOf = (value: unknown): string => (typeof value === 'string' ? value : '');

/** An order gets the status 200 as soon as it is published, so only the response says that it is not in force. */
const unfinishedOf = ({ ok, decisions = [] }: Partial<OrderOutcome>): string => {
  if (ok !== false) return '';
  const isOpen = decisions.some(({ fate }) => fate !== 'committed');
  return isOpen ? UNFINISHED.unanswered : UNFINISHED.committed;
};

/** The names of the notes of the changes that have begun. */
const notes = new WeakMap<FastifyRequest, string>();

/** For each request that only got an earlier response again, the id of the earlier request. */
const originals = new WeakMap<FastifyRequest, string>();

export const markRepeat = (request: FastifyRequest, originalId: string): void => {
  originals.set(request, originalId);
};

/** Whether the route needs a role. The body of a request for it is read only once the caller is admitted. */
const isGuarded = ({ routeOptions }: FastifyRequest): boolean => {
  const { access = 'impossible' } = routeOptions.config;
  return access !== 'open' && access !== 'impossible';
};

const callOf = (
  request: FastifyRequest,
  reply: FastifyReply,
  atMs: number,
  answer: unknown,
): ApiCall => {
  const outcome = outcomeOf(reply);
  const [{ reason, targets }, said] = [fieldsOf(request.body), fieldsOf(answer)];
  const reasons = outcome === 'done' ? [unfinishedOf(said), textOf(reason)] : [textOf(said.detail)];
  const original = originals.get(request);
  if (original !== undefined) reasons.unshift(`repeats request ${original}, and changed nothing`);
  const note = notes.get(request);
  return {
    atMs,
    requestId: request.id,
    identity: request.identity,
    address: request.ip,
    method: request.method,
    route: request.routeOptions.url ?? '',
    path: request.url.split('?')[0]!.slice(0, PATH_CHARACTERS_MAX),
    // Only from an admitted caller, because a long list takes several entries.
    ...(isGuarded(request) &&
      Array.isArray(targets) && { targets: targets.slice(0, TARGETS_MAX).map(textOf) }),
    outcome,
    status: reply.statusCode,
    reason: reasons.filter((one) => one !== '').join('; '),
    ...(note !== undefined && { note }),
  };
};

/**
 * Returns a test of whether a refusal only repeats one of the last hour to a health check without credentials. Those would push
 * everything else out of the logs. A wrong token may be a guess, so it is never a repeat.
 */
const repeatedPolls = (now: () => number) => {
  const toldMs = newLru<string, number>();
  return ({ identity, headers, ip, routeOptions }: FastifyRequest, status: number): boolean => {
    const { url = '' } = routeOptions;
    const isAnonymous = identity === undefined && headers.authorization === undefined;
    if (!isAnonymous || !POLLED.test(url)) return false;
    const key = `${status} ${url} ${ip}`;
    const lastMs = peek(toldMs, key);
    if (lastMs !== undefined && Math.abs(now() - lastMs) < POLL_TOLD_MS) return true;
    touch(toldMs, key, now(), POLLERS_MAX);
    return false;
  };
};

/** Passes each audited call to `tell`, and delays the response until that resolves. `tell` must not reject. */
export const followCalls = (
  app: FastifyInstance,
  now: () => number,
  tell: (call: ApiCall) => Promise<void>,
): void => {
  const isRepeat = repeatedPolls(now);
  app.addHook('onSend', async (request, reply, answer) => {
    const isRefused = REFUSALS.has(reply.statusCode);
    const isLogin = request.routeOptions.url?.endsWith(PROVIDER_LOGIN) === true;
    const isRead = READING.has(request.method) && !isLogin;
    if (isRead && (!isRefused || isRepeat(request, reply.statusCode))) return;
    // Such a call has changed nothing. The log does not limit successes, so anybody could flush it with them.
    if (outcomeOf(reply) === 'done' && !isGuarded(request) && !isOfSession(request.identity))
      return;
    await tell(callOf(request, reply, now(), answer));
  });
};

/**
 * Passes each admitted change to `write` before it is made, as it is to be recorded if it is never answered. Call it after every hook
 * that may refuse or repeat a request is added. Open routes are left out: they change only sessions, which end with the API.
 */
export const noteChanges = (
  app: FastifyInstance,
  now: () => number,
  write: (call: ApiCall) => Promise<void>,
): void => {
  app.addHook('preHandler', async (request, reply) => {
    const { method, routeOptions } = request;
    if (READING.has(method) || !isGuarded(request)) return;
    const atMs = now();
    notes.set(request, `${String(Math.floor(atMs)).padStart(15, '0')}-${randomUUID()}`);
    const call = callOf(request, reply, atMs, undefined);
    const reason = call.reason === '' ? INTERRUPTED : `${INTERRUPTED}; ${call.reason}`;
    const written = write({ ...call, outcome: 'failed', status: 0, reason });
    // The brake never waits for the disk, so its note is written alongside.
    if (routeOptions.url?.endsWith(BRAKE)) return;
    const over = new AbortController();
    await Promise.race([written, pause(NOTE_MS, over.signal)]);
    over.abort();
  });
};
