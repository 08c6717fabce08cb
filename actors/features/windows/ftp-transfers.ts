/**
 * FTP opens a connection to another port for each file (RFC 959, 3.2). A firewall that does not know this makes them all fail, which
 * looks like a scan of ports. But each of them follows a command, or in active mode the server's reply.
 */
import { TCP, USER_PORT_FROM } from '#proto/ip.ts';
import { acquaint, areAcquainted } from './acquaintances.ts';
import type { Host } from './host.ts';
import { hashOfPort, type Segment } from './segment.ts';
import { mix, pair, pairOfEquals } from './sketch.ts';
import type { Turn } from './turn.ts';
import type { Windows } from './windows.ts';

export const FTP = 21;
/** The most transfers that a client has at once. This also limits the exempt probes of a scanner that has logged in. */
const DUE_MAX = 8;

const isControl = (p: Segment, turn: Turn): boolean =>
  turn.isProven &&
  p.payloadBytes > 0 &&
  (turn.fromInitiator ? p.destinationPort : p.sourcePort) === FTP;

const haveSession = ({ services, segment: p }: Windows): boolean => {
  const port = hashOfPort(TCP, FTP);
  return (
    areAcquainted(services, pair(p.sourceHash, p.destinationHash), port, p.second) ||
    areAcquainted(services, pair(p.destinationHash, p.sourceHash), port, p.second)
  );
};

/** Follows a packet of `sender`. A transfer's port is recorded as a known service, so a failure there counts as an outage. */
export const followTransfers = (windows: Windows, sender: Host, turn: Turn): void => {
  const { services, segment: p } = windows;
  if (isControl(p, turn)) sender.transfersDue = Math.min(DUE_MAX, sender.transfersDue + 1);
  if (!turn.attempt || sender.transfersDue === 0) return;
  if (p.protocol !== TCP || p.destinationPort < USER_PORT_FROM || !haveSession(windows)) return;
  sender.transfersDue -= 1;
  const ends = pair(p.sourceHash, p.destinationHash);
  acquaint(services, ends, hashOfPort(TCP, p.destinationPort), p.second);
};

/** Replaces the hash of a port to mean that two hosts have transferred files. */
const TRANSFERRED = mix(2 ** 19 + 1);
const FTP_DATA = 20;

/** Remembers the current flow if it may be an FTP transfer, which is reported before its control session. */
export const noteTransfer = ({ services, segment: p }: Windows, turn: Turn): void => {
  const lower = Math.min(p.sourcePort, p.destinationPort);
  if (!turn.completed || (lower !== FTP_DATA && lower < USER_PORT_FROM)) return;
  acquaint(services, pairOfEquals(p.sourceHash, p.destinationHash), TRANSFERRED, p.second);
};

export const haveTransferred = ({ services, segment: p }: Windows): boolean =>
  areAcquainted(services, pairOfEquals(p.sourceHash, p.destinationHash), TRANSFERRED, p.second);
