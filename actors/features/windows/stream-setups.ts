/**
 * A recorder asks for a stream in a few TCP segments, and may then be silent for a minute. If the sensor loses some of them, the rest
 * is too little to make the hosts known peers. It still shows that the client has turned to the server, so it excuses datagrams to the
 * client, and nothing that the client sends.
 */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { CLIENT_PORT_FROM } from '#proto/ip.ts';
import { acquaint, areAcquainted } from './acquaintances.ts';
import { E, STATE } from './conversation.ts';
import { mix, pair } from './sketch.ts';
import type { Turn } from './turn.ts';
import type { Windows } from './windows.ts';

const { syn, ack, rst } = TCP_FLAG;
/** Replaces the hash of a port in `counterparts`. These entries are easy to forge, so they must not evict those of `services`. */
const SETUP = mix(2 ** 16);
/** Only the first seconds of a connection are looked at, so that a download does not pay with every packet. */
const SETUP_S = 1;
/** The stream begins within this time, and then keeps its weight. */
const KEPT_S = 60;

/** Remembers the hosts of the current TCP segment if its connection goes on without a completed handshake. */
export const noteSetup = ({ connections, counterparts, segment: p }: Windows, turn: Turn): void => {
  if (turn.seconds > SETUP_S || (p.tcpFlags & (syn | ack | rst)) !== ack) return;
  const { words } = connections;
  const state = words[turn.at + E.state];
  if (state !== STATE.midstream && state !== STATE.unheard && state !== STATE.answered) return;
  // The roles may have been swapped since `turn.fromInitiator` was set.
  const isOfClient = (words[turn.at + E.initiator]! | 0) === pair(p.sourceHash, p.sourcePort);
  // An attacker can pose as the server of a connection whose SYN was not seen, so only the client's packets count.
  if (state === STATE.midstream && (!isOfClient || p.sourcePort < CLIENT_PORT_FROM)) return;
  const ends = isOfClient
    ? pair(p.sourceHash, p.destinationHash)
    : pair(p.destinationHash, p.sourceHash);
  acquaint(counterparts, ends, SETUP, p.second);
};

/** Whether the receiver of the current datagram has just begun such a connection to its sender, which must be another host. */
export const followsSetup = ({ counterparts, segment: p }: Windows): boolean =>
  p.sourceHash !== p.destinationHash &&
  areAcquainted(counterparts, pair(p.destinationHash, p.sourceHash), SETUP, p.second, KEPT_S);
