/** Rate limits for each client. */
import rateLimit from '@fastify/rate-limit';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { ProblemError } from '../http/conventions.ts';

const MINUTE_MS = 60_000;

/** Limits the requests per minute from each address or IPv6 /64 network. Requests that match `isFree` are not counted. */
export const limitRequests = async (
  app: FastifyInstance,
  max: number,
  isFree: (request: FastifyRequest) => boolean,
): Promise<void> => {
  await app.register(rateLimit, { global: false, max, timeWindow: MINUTE_MS });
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
