/**
 * Lets a client retry a change whose response it has missed. With the same `Idempotency-Key` the change is made once, and the first
 * response is repeated.
 */
import { createHash } from 'node:crypto';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { markRepeat } from '../audit/calls.ts';
import { IN_PROGRESS } from '../client.ts';
import type { OrderOutcome } from '../views.ts';
import { ProblemError } from './conventions.ts';
import { READING } from './methods.ts';

const KEY = /^[\x21-\x7e]{1,128}$/;
const DAY_MS = 86_400_000;
export const KEPT_MAX = 1000;
/** An answer grows with the number of agents. When all answers together are longer than this, the oldest keys are forgotten. */
const KEPT_CHARACTERS_MAX = KEPT_MAX * (64 << 10);

type Answer = { readonly status: number; readonly type: unknown; readonly text: string };
type GoOn = (retry: FastifyRequest) => Promise<OrderOutcome>;
type Kept = {
  readonly asked: string;
  readonly atMs: number;
  readonly requestId: string;
  answer?: Answer;
  goOn?: GoOn;
};

/** The order that a failed request leaves behind. A retry with the same key finds it here under its own request. */
export const unfinished = new WeakMap<FastifyRequest, GoOn>();

const lengthOf = ({ answer }: Kept): number => answer?.text.length ?? 0;

/** Scopes the key to the caller, since other callers may choose the same key. */
const idOf = ({ identity, headers }: FastifyRequest): string | undefined => {
  const key = headers['idempotency-key'];
  if (key === undefined || identity === undefined) return undefined;
  if (typeof key === 'string' && KEY.test(key)) return `${identity.by} ${identity.name} ${key}`;
  throw new ProblemError('bad-request', 'an Idempotency-Key has 1 to 128 printable characters');
};

const askedBy = ({ method, url, body }: FastifyRequest): string =>
  createHash('sha256')
    .update(`${method} ${url}\n`)
    .update(body instanceof Uint8Array ? body : '')
    .digest('hex');

export const rememberChanges = (
  app: FastifyInstance,
  now: () => number,
  charactersMax = KEPT_CHARACTERS_MAX,
): void => {
  const kept = new Map<string, Kept>();
  const own = new WeakMap<FastifyRequest, string>();
  const dropOld = (): void => {
    let characters = kept.values().reduce((sum, one) => sum + lengthOf(one), 0);
    for (const [id, one] of kept) {
      if (kept.size <= KEPT_MAX && characters <= charactersMax && one.atMs > now() - DAY_MS) return;
      characters -= lengthOf(one);
      kept.delete(id);
    }
  };
  // The handler runs only after `done`. An async hook would also go on to it when the client hangs up.
  app.addHook('preHandler', (request, reply, done) => {
    // Open routes are skipped: a login's cookie is not stored, and callers without a role must not evict the keys of others.
    const isOpen = request.routeOptions.config.access === 'open';
    const id = READING.has(request.method) || isOpen ? undefined : idOf(request);
    if (id === undefined) return done();
    dropOld();
    const asked = askedBy(request);
    const first = kept.get(id);
    if (first === undefined || first.goOn !== undefined) {
      if (first?.goOn !== undefined && first.asked === asked) unfinished.set(request, first.goOn);
      kept.delete(id);
      kept.set(id, { asked, atMs: now(), requestId: request.id });
      own.set(request, id);
      return done();
    }
    if (first.asked !== asked) {
      throw new ProblemError('conflict', 'this Idempotency-Key was used for another request');
    }
    if (first.answer === undefined) throw new ProblemError('conflict', IN_PROGRESS);
    markRepeat(request, first.requestId);
    const { status, type, text } = first.answer;
    reply.code(status).header('content-type', type).send(text);
  });
  app.addHook('onSend', async (request, reply, payload) => {
    const id = own.get(request);
    const first = id === undefined ? undefined : kept.get(id);
    if (id === undefined || first === undefined) return;
    // Transient failures are not stored, so that the request can be retried.
    const isFinal = reply.statusCode < 500 && reply.statusCode !== 429;
    if (!isFinal || typeof payload !== 'string') {
      const goOn = unfinished.get(request);
      if (goOn === undefined) kept.delete(id);
      else first.goOn = goOn;
      return;
    }
    const type = reply.getHeader('content-type');
    first.answer = { status: reply.statusCode, type, text: payload };
  });
};
