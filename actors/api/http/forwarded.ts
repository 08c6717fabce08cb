/** Some proxies add the client's port to its address in X-Forwarded-For. With it, the address matches no network and no rate limit. */
import type { FastifyInstance } from 'fastify';

const FORWARDED_FOR = 'x-forwarded-for';
/** An IPv6 address has a port only if it is in brackets. */
const WITH_PORT = /^(?:([\d.]+):\d+|\[(.+)\](?::\d+)?)$/;

/** Call this before adding any hook that reads the client's address. */
export const dropForwardedPorts = (app: FastifyInstance): void => {
  app.addHook('onRequest', async ({ raw: { headers } }) => {
    const hops = headers[FORWARDED_FOR];
    if (typeof hops !== 'string') return;
    const addresses = hops.split(',').map((hop) => hop.trim().replace(WITH_PORT, '$1$2'));
    headers[FORWARDED_FOR] = addresses.join(', ');
  });
};
