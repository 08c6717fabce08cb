/**
 * A success withdraws its port from a host's failures, although other peers may have failed there. Those would then count against the
 * remaining ports, and make a P2P client look like a scanner. So the port gets back the failure that it had before the attempt.
 */
import { TCP, USER_PORT_FROM } from '#proto/ip.ts';
import { FAILED_PORTS, FAILED_TCP_PORTS, type Host } from './host.ts';
import { hashOfPort } from './segment.ts';
import { lastHit, mark } from './sketch.ts';
import { leavesSite } from './uplink.ts';
import type { Windows } from './windows.ts';

/** Remembers the last failure at the port of the current attempt, if that may go to a peer on the Internet. */
export const noteFailedPort = (
  { uplinks, segment: p }: Windows,
  view: DataView,
  host: Host,
): void => {
  if (p.protocol !== TCP || p.destinationPort < USER_PORT_FROM) return;
  const hash = hashOfPort(TCP, p.destinationPort);
  const second = lastHit(host.words, FAILED_TCP_PORTS, hash, host.wordsAt);
  if (second === 0 || !leavesSite(uplinks, p, view)) return;
  host.failedPort.port = p.destinationPort;
  host.failedPort.second = second;
};

/** Restores that failure after a success. It does so only once, because the earlier attempt may be about to succeed too. */
export const restoreFailedPort = ({ failedPort, words, wordsAt }: Host, port: number): void => {
  if (failedPort.second === 0 || failedPort.port !== port) return;
  const hash = hashOfPort(TCP, port);
  mark(words, FAILED_PORTS, hash, failedPort.second, wordsAt);
  mark(words, FAILED_TCP_PORTS, hash, failedPort.second, wordsAt);
  failedPort.second = 0;
};
