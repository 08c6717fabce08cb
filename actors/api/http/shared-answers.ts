/**
 * Under load, identical requests within a second share one response, which is composed and serialised once. A thousand clients then
 * cost the node's actors as much as a few. A single client always gets a fresh response.
 */
import { createHash } from 'node:crypto';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { READING } from './methods.ts';

/** Requests in a second that the node answers one by one: a few open pages. */
const ALONE_MAX = 20;
const KEPT_MS = 1000;
const KEPT_MAX = 32;

type Answer = { readonly bytes: Uint8Array; readonly type: unknown; readonly tag: string };
/** `answer` gives undefined where it was no success: others then ask for themselves. */
type Kept = {
  /** When it was there; undefined while it is awaited. */
  atMs: number | undefined;
  readonly answer: Promise<Answer | undefined>;
  readonly settle: (answer: Answer | undefined) => void;
};

/** What everybody who may see it sees alike. */
const isShared = ({ method, routeOptions: { config } }: FastifyRequest): boolean =>
  method === 'GET' && config.access === 'viewer' && config.isStream !== true;

/** RFC 9110, section 8.8.3; weak, since only the meaning is the same. */
const tagOf = (text: string): string =>
  `W/"${createHash('sha256').update(text).digest('base64url').slice(0, 22)}"`;

/** Whether more than `max` requests come in a second. */
export const newRush = (nowMs: () => number, max: number): (() => boolean) => {
  let second = 0;
  let [count, before] = [0, 0];
  return (): boolean => {
    const now = Math.floor(nowMs() / 1000);
    if (now !== second) [second, before, count] = [now, now === second + 1 ? count : 0, 0];
    count += 1;
    return Math.max(count, before) > max;
  };
};

/** Behind the hooks that say who may call. */
export const shareAnswers = (app: FastifyInstance, nowMs: () => number): void => {
  const isRush = newRush(nowMs, ALONE_MAX);
  /** By address, the oldest first. */
  const kept = new Map<string, Kept>();
  const own = new WeakMap<FastifyRequest, Kept>();
  const begin = (request: FastifyRequest): Kept => {
    const { promise, resolve } = Promise.withResolvers<Answer | undefined>();
    const settle = (answer: Answer | undefined): void => {
      one.atMs ??= nowMs();
      resolve(answer);
    };
    const one: Kept = { atMs: undefined, answer: promise, settle };
    kept.delete(request.url);
    kept.set(request.url, one);
    own.set(request, one);
    if (kept.size > KEPT_MAX) kept.delete(kept.keys().next().value!);
    return one;
  };
  app.addHook('preHandler', async (request, reply) => {
    if (!isShared(request)) return;
    const isMany = isRush();
    if (!isMany) {
      kept.clear();
      return;
    }
    const known = kept.get(request.url);
    const now = nowMs();
    // The clock may have been set.
    if (known === undefined || Math.abs(now - (known.atMs ?? now)) > KEPT_MS) {
      const { settle } = begin(request);
      reply.raw.once('close', () => settle(undefined)); // where it was given up without an answer
      return;
    }
    const answer = await known.answer;
    if (answer === undefined) return;
    reply.header('content-type', answer.type).header('etag', answer.tag);
    return reply.send(answer.bytes);
  });
  app.addHook('onSend', async (request, reply, payload) => {
    // What was changed is seen by whoever asks next.
    if (!READING.has(request.method)) kept.clear();
    if (!isShared(request)) return payload;
    const isKept = payload instanceof Uint8Array;
    const isAnswer = reply.statusCode === 200 && (isKept || typeof payload === 'string');
    const tag = String(reply.getHeader('etag') ?? (isAnswer && !isKept ? tagOf(payload) : ''));
    const answer = own.get(request);
    if (isAnswer && !isKept && answer !== undefined) {
      const type = reply.getHeader('content-type');
      answer.settle({ bytes: Buffer.from(payload), type, tag });
    } else answer?.settle(undefined);
    if (!isAnswer) return payload;
    reply.header('etag', tag);
    const { 'if-none-match': has = '' } = request.headers;
    if (!has.split(/\s*,\s*/).includes(tag)) return payload;
    reply.code(304).removeHeader('content-type');
    return null;
  });
};
