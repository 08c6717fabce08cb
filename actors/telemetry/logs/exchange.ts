/** A request and its response become a separate record, which is put in time order like a flow. */
import { type Exchange, recordOf } from '../exporters/record.ts';
import { addressesOf, type Endpoint, numberOf, type Told, timeFault } from './format.ts';

export type Parties = {
  readonly client: Endpoint;
  readonly server: Endpoint;
  readonly protocol: number;
  /** The original timestamp, for error messages. */
  readonly time: unknown;
  readonly atUs: number;
};

/** The minimum for a request or a response: one packet with IPv4 and UDP headers. */
const ONE_PACKET = { packets: 1, bytes: 28, flags: undefined } as const;

export const exchangeOf = (parties: Parties, exchange: Exchange): Told => {
  const { client, server, protocol, atUs } = parties;
  const addresses = addressesOf(client.address, server.address);
  if ('fault' in addresses) return addresses;
  if (!(atUs > 0)) return timeFault(parties.time);
  const [sourcePort, destinationPort] = [numberOf(client.port), numberOf(server.port)];
  const record = recordOf(
    {
      ...{ addresses, protocol, sourcePort, destinationPort, exchange, icmp: Number.NaN },
      ...{ firstUs: atUs, lastUs: atUs, isTimeUnknown: false, isLogged: true, sampling: 1 },
      ...{ forward: ONE_PACKET, backward: ONE_PACKET },
    },
    atUs,
  );
  return record ?? { fault: 'no connection can have such ports' };
};
