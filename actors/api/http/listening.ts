/** Opens the API's port. `localhost` has an address in each family, and clients differ in which one they use. */
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { Server as TlsServer } from 'node:tls';
import type { FastifyInstance } from 'fastify';

/**
 * Fastify would make a second server for the other address, without the bounds on connections and the renewal of the certificate. So
 * the connections to that address are handed to the one server instead.
 */
export const listen = async (app: FastifyInstance, host: string, port: number): Promise<void> => {
  const found = host === 'localhost' ? await lookup(host, { all: true }) : [{ address: host }];
  const [first = host, ...others] = new Set(found.map(({ address }) => address));
  await app.listen({ host: first, port });
  const { server } = app;
  // Node's own servers accept their connections with these options.
  const options = { allowHalfOpen: !(server instanceof TlsServer), noDelay: true };
  for (const address of others) {
    const other = createServer(options, (socket) => server.emit('connection', socket));
    server.once('close', () => other.close());
    // A machine without IPv6 may still list ::1, so only the first address is required.
    other.on('error', () => undefined).listen((server.address() as AddressInfo).port, address);
    await once(other, 'listening').catch(() => undefined);
  }
};
