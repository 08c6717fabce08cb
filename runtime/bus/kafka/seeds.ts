/** Reads the addresses of the brokers to begin with. kafkajs cuts them at their first colon, which is within an address of IPv6. */
import { isIPv6 } from 'node:net';
import type { Builder, Place } from 'kafkajs/src/cluster/connectionPoolBuilder.js';

const placeOf = (address: string): Place => {
  const colon = address.lastIndexOf(':');
  const before = address.slice(0, colon).replace(/^\[(.*)\]$/, '$1');
  if (isIPv6(before)) return { host: before, port: Number(address.slice(colon + 1)) };
  const [host = '', port] = address.split(':');
  return { host, port: Number(port) };
};

/** kafkajs asks without a place for the next of `brokers`, and with one for a broker that the cluster has named. */
export const withIpv6Seeds = (builder: Builder, brokers: readonly string[]): Builder => {
  let turn = 0;
  return { build: (place) => builder.build(place ?? placeOf(brokers[turn++ % brokers.length]!)) };
};
