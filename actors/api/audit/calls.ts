/** Every call that wants to change something, and every refusal: what an audit of the API has to know. */

import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { parseJsonObject } from '#proto/json.ts';
import type { Identity } from '../accounts/identity.ts';
import { READING } from '../http/methods.ts';

const PATH_CHARACTERS_MAX = 256;
/** Begins a session, although its method is GET. */
const PROVIDER_LOGIN = '/login/oidc/callback';
/** Who asks is not known, may not do it, or asks too often. */
const REFUSALS: ReadonlySet<number> = new Set([401, 403, 429]);

export type ApiCall = {
  readonly atMs: number;
  readonly requestId: string;
  /** undefined: nobody who is known. */
  readonly identity: Identity | undefined;
  /** The address that it came from. */
  readonly address: string;
  readonly method: string;
  /** As the router writes it, e.g. /api/v1/policies/:id; '' where there is none. */
  readonly route: string;
  /** What was asked for, without its query. */
  readonly path: string;
  readonly outcome: 'done' | 'refused' | 'failed';
  readonly status: number;
  /** What the client gave as reason, or what it was told is wrong. */
  readonly reason: string;
};

const outcomeOf = ({ statusCode }: FastifyReply): ApiCall['outcome'] => {
  if (REFUSALS.has(statusCode)) return 'refused';
  return statusCode < 400 ? 'done' : 'failed';
};

/** A field of a JSON object, where there is one and it is text. */
const textIn = (json: unknown, name: string): string => {
  const bytes = typeof json === 'string' ? new TextEncoder().encode(json) : json;
  const parsed = bytes instanceof Uint8Array ? parseJsonObject(bytes) : undefined;
  const value = parsed?.ok === true ? parsed.value[name] : undefined;
  return typeof value === 'string' ? value : '';
};

const callOf = (
  request: FastifyRequest,
  reply: FastifyReply,
  atMs: number,
  answer: unknown,
): ApiCall => {
  const outcome = outcomeOf(reply);
  return {
    atMs,
    requestId: request.id,
    identity: request.identity,
    address: request.ip,
    method: request.method,
    route: request.routeOptions.url ?? '',
    path: request.url.split('?')[0]!.slice(0, PATH_CHARACTERS_MAX),
    outcome,
    status: reply.statusCode,
    reason: outcome === 'done' ? textIn(request.body, 'reason') : textIn(answer, 'detail'),
  };
};

/** `tell` hears of each before its client does, who waits for it. It must not reject. */
export const followCalls = (
  app: FastifyInstance,
  now: () => number,
  tell: (call: ApiCall) => Promise<void>,
): void => {
  app.addHook('onSend', async (request, reply, answer) => {
    const isRefused = REFUSALS.has(reply.statusCode);
    const isLogin = request.routeOptions.url?.endsWith(PROVIDER_LOGIN) === true;
    if (READING.has(request.method) && !isRefused && !isLogin) return;
    await tell(callOf(request, reply, now(), answer));
  });
};
