/** Finds a server that is abused as a reflector by the mean sizes of its flows, as `isAmplified` does for single packets. */
import { F, FEATURE_COUNT } from '#proto/flow-batch.ts';
import { UDP, USER_PORT_FROM } from '#proto/ip.ts';
import { isInternalAt } from '#proto/private-networks.ts';
import { C, plus, settle } from './counters.ts';
import { isGrown } from './datagrams.ts';
import { countDealing, countPorts } from './dealings.ts';
import type { Facts } from './flow-facts.ts';
import { type Host, notePeer } from './host.ts';
import { burst, open, type Windows } from './windows.ts';

/** A NAT may give a call the high port of such a service, and a later record of that call does not show who began it. */
const REQUESTS_AT_HIGH_PORT_MAX = 8;

/** Adds the responses of the current flow to the window of its client, if its requests are presumed to be spoofed. */
export const countAmplified = (
  windows: Windows,
  view: DataView,
  row: number,
  vectors: Float32Array,
  { isExported, talked, sentPackets, seconds }: Facts,
): void => {
  const { segment: p, settings } = windows;
  if (p.protocol !== UDP || !isExported || !talked) return;
  const first = row * FEATURE_COUNT;
  if (!isGrown(settings, p.destinationPort, p.payloadBytes, vectors[first + F.bwd_pkt_len_mean]!))
    return;
  if (p.destinationPort >= USER_PORT_FROM && sentPackets > REQUESTS_AT_HIGH_PORT_MAX) return;
  if (isInternalAt(p.home, view, p.sourceAt, p.destinationAt)) return;
  const packets = Math.ceil(vectors[first + F.tot_bwd_pkts]! / seconds);
  let victim: Host | undefined;
  // An address is tracked only after it has appeared a few times, but the whole attack may be one flow.
  do victim = open(windows, 'destination', p.sourceHash, view, p.sourceAt);
  while (victim === undefined && packets >= settings.floorPackets);
  if (victim === undefined) return;
  const bytes =
    (vectors[first + F.totlen_bwd_pkts]! + vectors[first + F.bwd_header_len]!) / seconds;
  for (const counter of [C.packets, C.udpPackets, C.reflectedPackets])
    plus(victim, counter, packets);
  for (const counter of [C.bytes, C.udpBytes, C.reflectedBytes]) plus(victim, counter, bytes);
  settle(victim);
  countPorts(victim, p.destinationPort, p.sourcePort, UDP, p.second);
  const place = countDealing(victim, p.destinationHash, p.second);
  if (place >= 0) notePeer(victim, place, view, p.destinationAt);
  burst(windows, victim);
};
