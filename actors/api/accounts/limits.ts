/** Rate limits for each client. */
import rateLimit, { type FastifyRateLimitStore } from '@fastify/rate-limit';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { newLru, peek, touch } from '#proto/lru.ts';
import { ProblemError } from '../http/conventions.ts';

const MINUTE_MS = 60_000;
/** Beyond this, the client that has been quiet longest is forgotten. */
const CLIENTS_MAX = 5000;

type Window = { readonly endMs: number; readonly current: number };

/**
 * Counts on the monotonic clock. With the plugin's own store, a minute would last an hour after the clock is set back by that, and
 * ordinary clients would be locked out. The plugin calls this with `new`.
 */
class SteadyStore implements FastifyRateLimitStore {
  readonly #windows = newLru<string, Window>();
  readonly incr = this.#adding(1);
  readonly decr = this.#adding(-1);

  child(): FastifyRateLimitStore {
    return new SteadyStore();
  }

  #adding(change: number): FastifyRateLimitStore['incr'] {
    return (key, done, windowMs) => {
      const nowMs = Math.floor(performance.now());
      const known = peek(this.#windows, key);
      const open = known && nowMs < known.endMs ? known : { endMs: nowMs + windowMs, current: 0 };
      const current = Math.max(0, open.current + change);
      touch(this.#windows, key, { ...open, current }, CLIENTS_MAX);
      done(null, { current, ttl: open.endMs - nowMs });
    };
  }
}

/** Limits the requests per minute from each address or IPv6 /64 network. Requests that match `isFree` are not counted. */
export const limitRequests = async (
  app: FastifyInstance,
  max: number,
  isFree: (request: FastifyRequest) => boolean,
): Promise<void> => {
  await app.register(rateLimit, { global: false, max, timeWindow: MINUTE_MS, store: SteadyStore });
  const count = app.createRateLimit();
  app.addHook('onRequest', async (request, reply) => {
    if (isFree(request)) return;
    const taken = await count(request);
    if (taken.isAllowed || !taken.isExceeded) return;
    reply.header('retry-after', taken.ttlInSeconds);
    const detail = `more than ${max} requests in a minute; wait ${taken.ttlInSeconds} s`;
    throw new ProblemError('too-many-requests', detail);
  });
};
