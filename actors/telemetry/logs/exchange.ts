/** A request and its answer become a record of their own, which waits for its turn as flows do. */
import { type Exchange, recordOf } from '../exporters/record.ts';
import { addressesOf, type Endpoint, numberOf, type Told, timeFault } from './format.ts';

export type Parties = {
  readonly client: Endpoint;
  readonly server: Endpoint;
  readonly protocol: number;
  /** As it stands in the log, for a fault. */
  readonly time: unknown;
  readonly atUs: number;
};

/** What it takes at least to ask and to answer: one packet with the headers of IPv4 and UDP. */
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
