/** How the name of a peer's host is looked up. */
import dns from 'node:dns';
import type { TcpSocketConnectOpts } from 'node:net';
import type { Transport } from '@libp2p/interface';

/** Node gives an address up when it tries the next one. Its default of 250 ms is less than a round trip between continents. */
const ATTEMPT_MS = 1_000;

type Dialling = Pick<TcpSocketConnectOpts, 'lookup' | 'autoSelectFamilyAttemptTimeout'>;

/**
 * Returns options that put the family of this multiaddr first, where the peer listens. Node would begin with any family, and stay with
 * whatever program answers there. The other family remains as a fallback, as it does for listening.
 */
export const diallingOf = (address: string): Dialling => {
  const order = address.startsWith('/dns6/') ? 'ipv6first' : 'ipv4first';
  return {
    lookup: (host, options, done) => dns.lookup(host, { ...options, order }, done),
    autoSelectFamilyAttemptTimeout: ATTEMPT_MS,
  };
};

/** The TCP transport of libp2p treats `/dns4` and `/dns6` alike, but passes the options of a dial on to its socket. */
export const withFamilies = (transport: Transport): Transport => {
  const { dial } = transport;
  return Object.assign(transport, {
    dial: (address, options) =>
      dial.call(transport, address, { ...options, ...diallingOf(address.toString()) }),
  } satisfies Partial<Transport>);
};
