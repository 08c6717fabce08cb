/**
 * Carpet bombing spreads a flood over a whole network, so that each host stays below its limits. The window of such a network is summed
 * once a second from the records of its hosts, which costs single packets nothing.
 */
import { hex } from '#proto/bytes.ts';
import type { HomeNetworks } from '#proto/home-networks.ts';
import { USER_PORT_FROM } from '#proto/ip.ts';
import { remembering } from '#proto/known-addresses.ts';
import { halfOpen, isFlood, unasked } from '#proto/unsolicited.ts';
import {
  isPeerInternal,
  NETWORK_SPAN_MS,
  networkOf,
  WINDOW,
  WINDOW_SIDES,
  type WindowStatistic,
  windowSide,
} from '#proto/window.ts';

const { get, set, address, size, offset } = WINDOW;

/** With fewer hosts, a flood that matters reaches the limits of each. */
export const HOSTS_MIN = 16;
/** Monitors and the background noise of the Internet send a host less than this within a window. */
const UNASKED_MIN = 20;
/** A busy server always gets some late and lost packets, among far more ordinary ones. */
const UNASKED_SHARE_MIN = 0.5;
const STREAMS_MAX = 4;
/** The header of RTP alone has this size. */
const STREAM_BYTES_MIN = 12;
const REFLECTORS_MIN = 10;

/** Audio and video have a payload and go to negotiated ports. If the host has other traffic, its busiest port may belong to that. */
const mayBeMedia = (view: DataView, row: number): boolean => {
  const [port, datagrams] = [get.topPort(view, row), get.unansweredUdp(view, row)];
  const isToService = port > 0 && port < USER_PORT_FROM && datagrams >= get.packets(view, row);
  return !isToService && get.payloadBytes(view, row) >= STREAM_BYTES_MIN * datagrams;
};

/** A one-way router does not show that datagrams are unanswered, but their ports and sizes still show reflection. */
const onlyReflected: WindowStatistic = (view, row) =>
  get.distinctPeers(view, row) < REFLECTORS_MIN
    ? 0
    : Math.max(0, get.reflectedPackets(view, row) - get.unansweredUdp(view, row));

const unwanted: WindowStatistic = (view, row) => unasked(view, row) + onlyReflected(view, row);

/** Whether the host receives a few one-way streams, as each phone of an office does during an announcement. */
const isListening = (view: DataView, row: number): boolean =>
  get.unansweredUdp(view, row) >= unasked(view, row) / 2 &&
  Math.max(get.distinctPeers(view, row), get.flows(view, row)) <= STREAMS_MAX &&
  mayBeMedia(view, row);

const isFlooded = (view: DataView, row: number, home: HomeNetworks): boolean =>
  get.spanMs(view, row) === NETWORK_SPAN_MS &&
  windowSide(view, row) === 'destination' &&
  unwanted(view, row) >= Math.max(UNASKED_MIN, UNASKED_SHARE_MIN * get.packets(view, row)) &&
  isFlood(view, row) === 1 &&
  // The members of a cluster probe each other all the time, and keep doing so when some of them are down.
  !isPeerInternal(view, row, home) &&
  !isListening(view, row);

const networkAt = remembering((host) => hex(networkOf(host).address));

/** For each network with many flooded hosts, their rows among the records of one second. */
export const floodedNetworks = (
  home: HomeNetworks,
  view: DataView,
  firstRow: number,
  endRow: number,
): number[][] => {
  const flooded: number[] = [];
  for (let row = firstRow; row < endRow; row += 1)
    if (isFlooded(view, row, home)) flooded.push(row);
  if (flooded.length < HOSTS_MIN) return [];
  const networks = Map.groupBy(flooded, (row) => networkAt(view, row * size + offset.address));
  return [...networks.values()].filter((rows) => rows.length >= HOSTS_MIN);
};

const SUMMED = [
  ...(['packets', 'bytes', 'flows', 'tcpPackets', 'udpPackets', 'otherPackets'] as const),
  ...(['strays', 'reflectedPackets', 'icmpPackets', 'fragments'] as const),
];

/** Writes the window of the network whose hosts are in `hosts`. `row` must be zeroed. */
export const writeNetwork = (view: DataView, row: number, hosts: readonly number[]): void => {
  const each = (of: WindowStatistic): number[] => hosts.map((host) => of(view, host));
  const sum = (of: WindowStatistic): number => each(of).reduce((all, one) => all + one);
  const first = hosts[0]!;
  address.address(view, row).set(networkOf(address.address(view, first)).address);
  set.side(view, row, WINDOW_SIDES.indexOf('network'));
  set.spanMs(view, row, NETWORK_SPAN_MS);
  set.startMs(view, row, get.startMs(view, first));
  set.firstMs(view, row, Math.min(...each(get.firstMs)));
  set.lastMs(view, row, Math.max(...each(get.lastMs)));
  for (const name of SUMMED) set[name](view, row, sum(get[name]));
  set.unansweredUdp(view, row, sum(get.unansweredUdp) + sum(onlyReflected));
  // What excuses a SYN is known only host by host, so the excused ones are left out here.
  set.synOnly(view, row, sum(halfOpen));
  set.distinctPeers(view, row, hosts.length);
  set.topPeerShare(view, row, Math.max(...each(unwanted)) / sum(unwanted));
};
