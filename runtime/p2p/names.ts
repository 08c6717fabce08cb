/** How the name of a peer's host is looked up. */
import dns from 'node:dns';
import type { LookupFunction } from 'node:net';
import type { Transport } from '@libp2p/interface';

/**
 * Returns a lookup that puts the family of this multiaddr first, where the peer listens. Node would begin with any family, and stay with
 * whatever program answers there. The other family remains as a fallback, as it does for listening.
 */
export const lookupFor = (address: string): LookupFunction => {
  const order = address.startsWith('/dns6/') ? 'ipv6first' : 'ipv4first';
  return (host, options, done) => dns.lookup(host, { ...options, order }, done);
};

/** The TCP transport of libp2p treats `/dns4` and `/dns6` alike, but passes the options of a dial on to its socket. */
export const withFamilies = (transport: Transport): Transport => {
  const { dial } = transport;
  return Object.assign(transport, {
    dial: (address, options) => {
      const withLookup = { ...options, lookup: lookupFor(address.toString()) };
      return dial.call(transport, address, withLookup);
    },
  } satisfies Partial<Transport>);
};
