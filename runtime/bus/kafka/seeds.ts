/** Parses the addresses of the bootstrap brokers. kafkajs splits them at the first colon, which breaks IPv6 addresses. */
import { isIPv6 } from 'node:net';
import type { Builder, Place } from 'kafkajs/src/cluster/connectionPoolBuilder.js';
import { unbracketed } from '#proto/ip.ts';

const placeOf = (address: string): Place => {
  const colon = address.lastIndexOf(':');
  const before = unbracketed(address.slice(0, colon));
  if (isIPv6(before)) return { host: before, port: Number(address.slice(colon + 1)) };
  const [host = '', port] = address.split(':');
  return { host, port: Number(port) };
};

/** kafkajs calls `build` without an address for the next bootstrap broker, and with one for a broker from the cluster metadata. */
export const withIpv6Seeds = (builder: Builder, brokers: readonly string[]): Builder => {
  let turn = 0;
  return { build: (place) => builder.build(place ?? placeOf(brokers[turn++ % brokers.length]!)) };
};
