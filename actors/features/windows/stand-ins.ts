/**
 * A router may answer SNMP from another of its addresses, so that a walk looks like a flood in each direction. Its requests and
 * responses alternate, whereas a flood does not wait and a spoofed broadcast gets many responses.
 */
import { SNMP } from '#proto/service-ports.ts';
import { ACQUAINTED_WEIGHT, acquaint, isOneHouse, spend } from './acquaintances.ts';
import { mix, pair } from './sketch.ts';
import type { Windows } from './windows.ts';

/** These replace the hash of a port to mean that a socket has sent a request, or has had a response from a stand-in. */
const ASKED = mix(2 ** 21 + 2);
const HEARD = mix(2 ** 21 + 3);
const KEPT_S = 1;

/** Follows the current datagram, which is unanswered, and returns its weight, which is 1 unless it belongs to such a walk. */
export const followStandIn = ({ counterparts, segment: p }: Windows, view: DataView): number => {
  const isRequest = p.destinationPort === SNMP;
  if (isRequest === (p.sourcePort === SNMP) || !isOneHouse(p, view)) return 1;
  const socket = isRequest
    ? pair(p.sourceHash, p.sourcePort)
    : pair(p.destinationHash, p.destinationPort);
  if (isRequest) {
    acquaint(counterparts, socket, ASKED, p.second);
    // Requests still count, because the responses may come from an accomplice of their sender.
    return spend(counterparts, socket, HEARD, p.second, KEPT_S) ? ACQUAINTED_WEIGHT : 1;
  }
  if (!spend(counterparts, socket, ASKED, p.second, KEPT_S)) return 1;
  acquaint(counterparts, socket, HEARD, p.second);
  return 0;
};
