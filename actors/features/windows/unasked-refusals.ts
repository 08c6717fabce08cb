/** A recording may contain only the responses to a scan. Its resets then show what the scanner has probed. */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { USER_PORT_FROM } from '#proto/ip.ts';
import { C, plus } from './counters.ts';
import { countSender } from './dealings.ts';
import { type Host, markFailure, TOP_PORTS } from './host.ts';
import { freshAt } from './round-trips.ts';
import { hashOfPort } from './segment.ts';
import { heaviest, keyAt } from './sketch.ts';
import type { Turn } from './turn.ts';
import { open, type Windows } from './windows.ts';

/** A few SYNs within a round trip show a service. */
const SERVICE_SYNS_MIN = 4;

/** The victim of a spoofed SYN flood gets resets from the real owners of the addresses, also for SYNs that the sensor has missed. */
const isBusyService = (host: Host, port: number, timeUs: number): boolean => {
  if (freshAt(host, timeUs) < SERVICE_SYNS_MIN) return false;
  const place = heaviest(host.numbers, host.at + TOP_PORTS);
  return place >= 0 && keyAt(host.numbers, host.at + TOP_PORTS, place) === port;
};

/** More packets in a second than the owner of one of many spoofed addresses sends. */
const SCANNED_PACKETS_MIN = 16;

/** A scanned host sends many resets, and no SYNs come from its address. The scanner may probe from the port of its own service. */
const isScanned = (host: Host, { second, moment }: Windows): boolean =>
  host.burstSecond === second &&
  host.burst >= SCANNED_PACKETS_MIN &&
  freshAt(host, moment.timeUs) < 1;

/**
 * A host refuses a SYN or a stray segment from the probed port, with a window of 0. A RST flood goes to a service port instead, and
 * usually has a nonzero window.
 */
export const isRefusalUnasked = (
  windows: Windows,
  turn: Turn,
  sender: Host | undefined,
  receiver: Host | undefined,
): boolean => {
  const { segment: p, moment } = windows;
  if (!turn.stray || (p.tcpFlags & ~TCP_FLAG.ack) !== TCP_FLAG.rst) return false;
  if (p.windowBytes !== 0 || p.destinationPort < USER_PORT_FROM) return false;
  if (receiver === undefined || !isBusyService(receiver, p.destinationPort, moment.timeUs))
    return true;
  return sender !== undefined && isScanned(sender, windows);
};

/**
 * Counts a failure for the receiver of the reset, which must have sent the probe. Servers also reset idle clients, so this counts
 * towards a scan of many ports on one host (as datagrams do), and not of one port on many hosts.
 */
export const countRefusalUnasked = (windows: Windows, view: DataView): void => {
  const { protocol, sourceHash, sourcePort, destinationAt, destinationHash, second } =
    windows.segment;
  const asker = open(windows, 'source', destinationHash, view, destinationAt);
  if (asker === undefined) return;
  plus(asker, C.flows);
  countSender(asker, windows.segment, view);
  markFailure(asker, sourceHash, hashOfPort(protocol, sourcePort), false, second);
};
