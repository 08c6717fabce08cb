/** Floods that stay on one link. They pass no router, and an IP firewall does not see ARP at all. */
import type { AnomalyPayload } from '#proto/anomaly-payload.ts';
import { isGroup } from '#proto/group-address.ts';
import { parseIp } from '#proto/ip.ts';
import { DHCP_SERVER } from '#proto/service-ports.ts';
import { isDenial } from '#proto/threats.ts';
import { statisticOf } from '../vote.ts';

/** The names of the statistics that exceeded a rule's limit. */
export const countedIn = ({ engines }: AnomalyPayload): readonly string[] =>
  engines
    .filter(({ engine }) => engine === 'rules')
    .flatMap(({ reasons }) => reasons.map(statisticOf));

export const isArpStorm = (payload: AnomalyPayload): boolean =>
  countedIn(payload).includes('arpMessages');

/** DHCP requests count towards the broadcast address, even those that a relay sends to its server. */
export const isDhcpFlood = ({ dst_ip, protocol, dst_ports }: AnomalyPayload): boolean =>
  dst_ip === '255.255.255.255' && protocol === 'udp' && dst_ports.join() === `${DHCP_SERVER}`;

/** ARP, DHCP and router advertisements are broadcast or multicast. */
export const isStorm = (payload: AnomalyPayload): boolean => {
  if (!isDenial(payload.type)) return false;
  const target = parseIp(payload.dst_ip);
  return isArpStorm(payload) || (target !== undefined && isGroup(target));
};

export const STORM_ADVICE =
  'This is broadcast or multicast traffic on one link, so blocking an address does not stop it. Find the switch port that it comes from.';
