/** Counts the unsolicited packets of a window, and tells whether they are a flood or a scan. */
import { WINDOW, type WindowStatistic } from './window.ts';

const { get } = WINDOW;

export const atLeastOne = (value: number): number => Math.max(1, value);

/**
 * SYNs from known clients that are waiting for a service to come back. They are not excused if connections are stalled, because then
 * the service is not restarting: slow requests have exhausted its connection slots.
 */
export const retries: WindowStatistic = (view, row) =>
  get.stalls(view, row) > 0 ? 0 : get.retries(view, row);
export const asked: WindowStatistic = (view, row) => get.synOnly(view, row) - retries(view, row);

/** Real clients send at least this much on average, unlike a flood of forged pairs of a SYN and an ACK. */
const REQUEST_BYTES_MIN = 100;

/** Completed connections. With asymmetric routing, connections that continue after their SYN count as completed. */
export const completed: WindowStatistic = (view, row) => {
  const made = get.handshakes(view, row);
  const engaged = get.engaged(view, row);
  // Flow tables show no SYN-ACKs, and may count one connection as both.
  if (get.synAck(view, row) === 0) return Math.max(made, engaged);
  return made + Math.min(engaged, Math.floor(get.payloadBytes(view, row) / REQUEST_BYTES_MIN));
};

/** For each completed handshake, this many may still be in progress. A flood completes none. */
const UNDER_WAY_PER_HANDSHAKE_MAX = 10;
/** Real clients lose packets, and give up one of two attempts when the other is faster (RFC 8305). */
const LOST_PER_HANDSHAKE = 0.05;

/** The number of SYNs without a handshake that a busy server's legitimate clients account for. */
const ofVisitors = (view: DataView, row: number, made: number): number => {
  const fresh = (get.freshSynPercent(view, row) / 100) * get.synOnly(view, row);
  const underWay = Math.min(fresh, UNDER_WAY_PER_HANDSHAKE_MAX * made);
  return Math.round(underWay + LOST_PER_HANDSHAKE * made);
};

/**
 * Connections that were begun but not completed. Retransmitted SYNs count again, as in a backlog. A starting service refuses clients
 * that succeed a second later, so one refusal is excused for each completed connection.
 */
export const halfOpen: WindowStatistic = (view, row) => {
  const made = completed(view, row);
  const refused = Math.min(get.rst(view, row), made);
  return Math.max(0, asked(view, row) - refused - made - ofVisitors(view, row, made));
};

/** Unsolicited packets of any protocol. */
export const unasked: WindowStatistic = (view, row) =>
  halfOpen(view, row) +
  get.strays(view, row) +
  get.unansweredUdp(view, row) +
  get.icmpPackets(view, row) +
  get.fragments(view, row);

const SOURCES_MANY = 10;
/** A scanner probes each port once, with an occasional retry, while a flood keeps hitting the same port. */
const ASKED_PER_PORT_MAX = 4;

/** A window counts up to about 3,200 ports, and imprecisely above this value. A scan of this many may cover all ports. */
const PORTS_COUNTED_MAX = 2_000;
const PORTS_ALL = 65_535;
/** Forged senders are different in nearly every packet. */
const PROBES_PER_PEER_MIN = 20;
/** On average: nmap sends 40 bytes to half of all UDP ports, and none to most others. */
const PROBE_PAYLOAD_BYTES_MAX = 28;
const TOP_PORT_SHARE_MAX = 0.05;

/** `nmap -D RND:10` sends each probe from eleven addresses. */
const DECOYS_MAX = 16;
const DECOY_PORTS_MIN = 4;
/** Each decoy probes each port, and retries once if there is no response. The counts of ports and peers are estimates. */
const DECOY_ROUNDS = { min: 0.7, max: 2.5 } as const;

type Judged = (view: DataView, row: number, probes: number) => boolean;

const isOfOneScanner: Judged = (view, row, probes) => {
  const counted = get.distinctPorts(view, row);
  return (
    get.topPortShare(view, row) < TOP_PORT_SHARE_MAX &&
    get.distinctPeers(view, row) * PROBES_PER_PEER_MIN <= probes &&
    probes < ASKED_PER_PORT_MAX * (counted < PORTS_COUNTED_MAX ? counted : PORTS_ALL) &&
    get.topPeerShare(view, row) * get.packets(view, row) >= 0.9 * probes
  );
};

/** Decoys all probe the same ports. Hosts that flood random ports do not, but that shows only while ports can be counted. */
const isOfDecoys: Judged = (view, row, probes) => {
  const peers = get.distinctPeers(view, row);
  const ports = get.distinctPorts(view, row);
  if (peers < 2 || peers > DECOYS_MAX) return false;
  if (ports < DECOY_PORTS_MIN || ports >= PORTS_COUNTED_MAX) return false;
  if (get.topPortShare(view, row) >= Math.max(TOP_PORT_SHARE_MAX, 2 / ports)) return false;
  const rounds = probes / (peers * ports);
  return rounds >= DECOY_ROUNDS.min && rounds <= DECOY_ROUNDS.max;
};

/**
 * Whether a scanner, alone or among decoys, tries port after port with empty packets, however fast: `nmap -p-` needs a second
 * for all of them. Its target needs no limit. A flood beside the scan has other senders, or a port of its own.
 */
const sweeps: Judged = (view, row, probes) => {
  const isEmpty =
    halfOpen(view, row) >= 0.9 * probes ||
    get.payloadBytes(view, row) <= PROBE_PAYLOAD_BYTES_MAX * probes;
  return isEmpty && (isOfOneScanner(view, row, probes) || isOfDecoys(view, row, probes));
};

export const isSweep: WindowStatistic = (view, row) =>
  Number(sweeps(view, row, unasked(view, row)));

/** 1 if the unsolicited packets are more than a scan: they come from many sources, or hit the same ports repeatedly. */
export const isFlood: WindowStatistic = (view, row) => {
  const probes = unasked(view, row);
  if (sweeps(view, row, probes)) return 0;
  const isOfMany =
    get.distinctPeers(view, row) >= SOURCES_MANY && get.topPeerShare(view, row) < 0.5;
  const perPort = probes / atLeastOne(get.distinctPorts(view, row));
  return isOfMany || perPort >= ASKED_PER_PORT_MAX ? 1 : 0;
};

/** What a flood of any kind consists of: unsolicited packets, and requests or connections. */
export const loadOf: WindowStatistic = (view, row) =>
  unasked(view, row) + Math.max(get.requests(view, row), get.handshakes(view, row));

/** A scanner sends a probe, and a retry or a reset. */
export const PACKETS_PER_PROBE_MAX = 2.5;
