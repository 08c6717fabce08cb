/**
 * Under load, identical requests within a second share one response, which is composed and serialised once. A thousand clients then
 * cost the node's actors as much as a few. A single client always gets a fresh response.
 */
import { createHash } from 'node:crypto';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { READING } from './methods.ts';

/** Up to this many requests per second, as from a few open pages, are answered individually. */
const ALONE_MAX = 20;
const KEPT_MS = 1000;
const KEPT_MAX = 32;

type Answer = {
  readonly bytes: Uint8Array;
  readonly type: unknown;
  readonly link: unknown;
  readonly tag: string;
};
/** `answer` resolves to undefined if the request did not succeed. The waiting requests are then handled individually. */
type Kept = {
  /** When the response was ready; undefined while it is pending. */
  atMs: number | undefined;
  readonly answer: Promise<Answer | undefined>;
  readonly settle: (answer: Answer | undefined) => void;
};

/** Whether the response is the same for every authorised caller. */
const isShared = ({ method, routeOptions: { config } }: FastifyRequest): boolean =>
  READING.has(method) && config.access === 'viewer' && config.isStream !== true;

/** An ETag (RFC 9110, section 8.8.3). It is weak, since it promises only the same meaning. */
const tagOf = (text: string): string =>
  `W/"${createHash('sha256').update(text).digest('base64url').slice(0, 22)}"`;

/** Whether If-None-Match names the tag. Its comparison is weak, and `*` names any tag (RFC 9110, section 13.1.2). */
const isNamed = (tag: string, header = ''): boolean =>
  header === '*' || header.split(/\s*,\s*/).some((one) => one === tag || `W/${one}` === tag);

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

/** These hooks run after those for access control. */
export const shareAnswers = (app: FastifyInstance, nowMs: () => number): void => {
  const isRush = newRush(nowMs, ALONE_MAX);
  /** Responses by URL, oldest first. */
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
    // The clock may have been set back.
    if (known === undefined || Math.abs(now - (known.atMs ?? now)) > KEPT_MS) {
      const { settle } = begin(request);
      reply.raw.once('close', () => settle(undefined)); // The request may end without a response.
      return;
    }
    const answer = await known.answer;
    if (answer === undefined) return;
    reply.header('content-type', answer.type).header('etag', answer.tag);
    if (answer.link !== undefined) reply.header('link', answer.link);
    return reply.send(answer.bytes);
  });
  app.addHook('onSend', async (request, reply, payload) => {
    // The next read must see the change.
    if (!READING.has(request.method)) kept.clear();
    if (!isShared(request)) return payload;
    const isKept = payload instanceof Uint8Array;
    const isAnswer = reply.statusCode === 200 && (isKept || typeof payload === 'string');
    const tag = String(reply.getHeader('etag') ?? (isAnswer && !isKept ? tagOf(payload) : ''));
    const answer = own.get(request);
    if (isAnswer && !isKept && answer !== undefined) {
      const type = reply.getHeader('content-type');
      answer.settle({ bytes: Buffer.from(payload), type, link: reply.getHeader('link'), tag });
    } else answer?.settle(undefined);
    if (!isAnswer) return payload;
    reply.header('etag', tag);
    if (!isNamed(tag, request.headers['if-none-match'])) return payload;
    reply.code(304).removeHeader('content-type');
    // Fastify measures the body of a HEAD response before it drops it, and fails on null.
    return request.method === 'HEAD' ? payload : null;
  });
};
