/**
 * Without a handshake, only the ports tell a TCP server from its client. Old systems and NAT routers call from low ports too, so the
 * meter remembers those that it has seen calling a high one. A long pause ends their flow, and the next one has no handshake.
 */
import { PACKET, TCP_FLAG } from '#proto/flow-batch.ts';
import { CLIENT_PORT_FROM, TCP } from '#proto/ip.ts';
import { holds, type Lru, newLru, touch } from '#proto/lru.ts';
import { hashAddress, pair } from '../windows/sketch.ts';

const { offset: P } = PACKET;
const CALLERS_MAX = 8_192;

/** The keys are hashes of a client, a server and the server's port. */
export type Callers = Lru<number, true>;

export const newCallers = (): Callers => newLru();

/** Whether the packet at `at` is TCP, with an ephemeral port in the field `high` and a lower one in the field `low`. */
const hasPorts = (view: DataView, at: number, low: number, high: number): boolean =>
  view.getUint8(at + P.protocol) === TCP &&
  view.getUint16(at + low, true) < CLIENT_PORT_FROM &&
  view.getUint16(at + high, true) >= CLIENT_PORT_FROM;

const keyOf = (view: DataView, clientAt: number, serverAt: number, portAt: number): number =>
  pair(
    hashAddress(view, clientAt),
    pair(hashAddress(view, serverAt), view.getUint16(portAt, true)),
  );

/** Remembers the receiver of the SYN at `at`, if it is a SYN-ACK from a high port to a low one. */
export const hearAccept = (callers: Callers, view: DataView, at: number, bits: number): void => {
  if ((bits & TCP_FLAG.ack) === 0 || !hasPorts(view, at, P.destinationPort, P.sourcePort)) return;
  const key = keyOf(view, at + P.destination, at + P.source, at + P.sourcePort);
  touch(callers, key, true, CALLERS_MAX);
};

/** Whether the packet at `at`, with which a flow begins, seems to come from the server of a TCP connection that was already open. */
export const isOfServer = (callers: Callers, view: DataView, at: number, bits: number): boolean =>
  (bits & TCP_FLAG.syn) === 0 &&
  hasPorts(view, at, P.sourcePort, P.destinationPort) &&
  !holds(callers, keyOf(view, at + P.source, at + P.destination, at + P.destinationPort));
