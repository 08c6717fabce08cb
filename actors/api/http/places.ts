/** Bounds the requests that are in progress. Each holds a place until its work is done and its response has left. */
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { ApiConfig } from '../config.ts';
import { READING } from './methods.ts';

/** Places beyond `requestsMax` that readers cannot take: the emergency brake is needed most when everybody is looking. */
const ORDERS_RESERVED = 8;
/** An operator may have to log in before giving an order, so logins have places that requests for no route cannot take. */
const LOGINS_RESERVED = 4;

const reservedFor = ({ method, routeOptions }: FastifyRequest): number => {
  const { access = 'impossible' } = routeOptions.config;
  if (READING.has(method) || access === 'impossible') return 0;
  return access === 'open' ? LOGINS_RESERVED : ORDERS_RESERVED;
};

/**
 * Each pool has `requestsMax` places. Anybody can begin a login or a request for no route, and never finish its body. A supervisor that
 * gets no answer from `/health` kills the process. Neither makes other actors compose an answer, so neither competes with readers.
 */
type Pool = 'work' | 'strangers' | 'health';

const poolOf = ({ method, routeOptions: { url, config } }: FastifyRequest): Pool => {
  if (READING.has(method)) return url?.endsWith('/health') ? 'health' : 'work';
  const { access = 'impossible' } = config;
  return access === 'open' || access === 'impossible' ? 'strangers' : 'work';
};

/** Returns a function that takes a place for a request, or returns false if none is free. */
export const limitPlaces = (
  app: FastifyInstance,
  { requestsMax, requestMs }: ApiConfig,
  report: (taken: number) => void,
): ((request: FastifyRequest, reply: FastifyReply) => boolean) => {
  const taken = { work: 0, strangers: 0, health: 0 };
  const count = (request: FastifyRequest, change: number): void => {
    taken[poolOf(request)] += change;
    report(taken.work + taken.strangers + taken.health);
  };
  /** Requests whose client has hung up while other actors still work on them. */
  const abandoned = new Map<FastifyRequest, NodeJS.Timeout>();
  const release = (request: FastifyRequest): void => {
    clearTimeout(abandoned.get(request));
    abandoned.delete(request);
    count(request, -1);
  };
  app.addHook('onSend', async (request, reply) => {
    if (abandoned.has(request)) return release(request);
    // A client that stops reading would otherwise keep its place for as long as it stays connected.
    reply.raw.setTimeout(requestMs, () => reply.raw.destroy());
  });
  return (request, reply) => {
    if (taken[poolOf(request)] >= requestsMax + reservedFor(request)) return false;
    count(request, 1);
    reply.raw.once('close', () => {
      if (reply.sent) release(request);
      else abandoned.set(request, setTimeout(release, requestMs, request).unref());
    });
    return true;
  };
};
