/**
 * The networks that a host has resolved by name. A browser contacts thirty hosts for one page, and behind a captive portal or a
 * strict firewall none of them answers. That is not a scan, because scanners use addresses instead of names.
 */
import { PACKET } from '#proto/flow-batch.ts';
import { TCP } from '#proto/ip.ts';
import { CUT_OFF, networkAt } from '#proto/named-networks.ts';
import { namedNetworksAt } from '../meter/introductions.ts';
import { acquaint, areAcquainted } from './acquaintances.ts';
import { mix, pair } from './sketch.ts';
import type { Turn } from './turn.ts';
import type { Windows } from './windows.ts';

/**
 * The ports that clients reach by name: the web, and servers that relay mail and messages. Attempts on other ports count as probing,
 * even if the host was resolved by name.
 */
const PORTS: ReadonlySet<number> = new Set([25, 80, 443, 5269, 8448]);
/** Replaces the hash of a port to mean that a name has resolved to this network. */
const BY_NAME = mix(2 ** 17 + 1);

/** Remembers the networks in the current DNS answer. */
export const noteNames = ({ services, segment }: Windows, view: DataView, row: number): void => {
  const { destinationHash, second } = segment;
  for (const network of namedNetworksAt(view, row * PACKET.size)) {
    if (network === 0 || network === CUT_OFF) continue;
    acquaint(services, pair(destinationHash, mix(network)), BY_NAME, second);
  }
};

/** Whether the initiator connects to a network that it has resolved by name within the last hour. */
export const isCalledByName = (
  { services, segment }: Windows,
  view: DataView,
  { fromInitiator }: Turn,
): boolean => {
  const { protocol, second } = segment;
  const port = fromInitiator ? segment.destinationPort : segment.sourcePort;
  if (protocol !== TCP || !PORTS.has(port)) return false;
  const client = fromInitiator ? segment.sourceHash : segment.destinationHash;
  const site = networkAt(view, fromInitiator ? segment.destinationAt : segment.sourceAt);
  return areAcquainted(services, pair(client, mix(site)), BY_NAME, second);
};
