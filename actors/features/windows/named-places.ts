/**
 * The networks that a host has resolved by name. A browser contacts thirty hosts for one page, and behind a captive portal or a
 * strict firewall none of them answers. That is not a scan, because scanners use addresses instead of names.
 */
import { CUT_OFF, networkAt } from '#proto/named-networks.ts';
import { acquaint, areAcquainted } from './acquaintances.ts';
import { mix, pair } from './sketch.ts';
import type { Turn } from './turn.ts';
import type { Windows } from './windows.ts';

const TCP = 6;
/**
 * Where one goes by names: the web, and servers that pass on mail and messages to each other. Whoever tries the other ports of a host
 * that he knows by its name looks for something.
 */
const PORTS: ReadonlySet<number> = new Set([25, 80, 443, 5269, 8448]);
/** Instead of the hash of a port: a name has led to this network. */
const BY_NAME = mix(2 ** 17 + 1);

/** The packet in hand answers a question for a name: its record has the networks in place of the numbers of TCP. */
export const noteNames = ({ services, segment }: Windows): void => {
  const { sequence, acknowledgement, destinationHash, second } = segment;
  for (const network of [sequence, acknowledgement]) {
    if (network === 0 || network === CUT_OFF) continue;
    acquaint(services, pair(destinationHash, mix(network)), BY_NAME, second);
  }
};

/** Whoever began the conversation calls a site to which a name has led him within the hour. */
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
