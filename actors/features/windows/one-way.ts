/**
 * Detects that the sensor sees only one direction of the traffic with other networks, because a mirror port copies only one or
 * routing is asymmetric. TCP reveals it, since connections continue without their other half. All datagrams then look unanswered.
 */
import { CLIENT_PORT_FROM, TCP, UDP, USER_PORT_FROM } from '#proto/ip.ts';
import { isLocalAt } from '#proto/private-networks.ts';
import { ACQUAINTED_WEIGHT, isOneHouse } from './acquaintances.ts';
import type { LoneTallies } from './lone-tallies.ts';
import type { Segment } from './segment.ts';
import { pairOfEquals } from './sketch.ts';
import type { Turn } from './turn.ts';

export type Border = {
  /** The last second in which a complete handshake with another network was seen; 0 = never. */
  bothS: number;
  /** Hashes of the host pairs that were seen in only one direction since then, up to PAIRS_MIN. */
  readonly halves: Set<number>;
  /** The second of the newest one-sided connection; 0 = none, or both directions have been seen since. */
  halfS: number;
  isOneWay: boolean;
  /** Until this second, one-sided connections may be unreported: a log takes minutes to report one that it never saw close. */
  unsureUntilS: number;
  /** By pair of hosts, the packets of one-way flows that have counted as reflected since `reflectedS`. */
  readonly reflected: Map<number, number>;
  reflectedS: number;
  /** Allocated when a router's flow first needs it. */
  lone: LoneTallies | undefined;
  /** The table of sampled-sessions.ts, allocated at the first sampled datagram. */
  sessions: Int32Array | undefined;
};

export const newBorder = (): Border => ({
  bothS: 0,
  halves: new Set(),
  halfS: 0,
  isOneWay: false,
  unsureUntilS: 0,
  reflected: new Map(),
  reflectedS: 0,
  lone: undefined,
  sessions: undefined,
});

const PAIRS_MIN = 32;
/** One-sided connections can be forged, but an attacker cannot hide the handshakes of other hosts from the sensor. */
const SILENT_MIN_S = 60;

const crosses = (p: Segment, view: DataView): boolean => !isOneHouse(p, view);

/** Follows the beginnings of conversations. */
export const watchBorder = (border: Border, p: Segment, turn: Turn, view: DataView): void => {
  if (border.halfS > 0 && p.protocol === UDP && turn.answered && crosses(p, view)) border.halfS = 0;
  // A victim's reply exposes forged segments. It says nothing about the routes of other hosts, so only its own pair is withdrawn.
  if (turn.isHeardBack && !border.isOneWay)
    border.halves.delete(pairOfEquals(p.sourceHash, p.destinationHash));
  const isHalf = turn.engaged || (turn.settled && turn.again && !turn.fromInitiator);
  if (!(isHalf || turn.completed) || !crosses(p, view)) return;
  const { halves } = border;
  border.halfS = turn.completed ? 0 : p.second;
  if (turn.completed) {
    border.bothS = p.second;
    // Clearing allocates, and nearly always there is nothing to clear.
    if (halves.size > 0) halves.clear();
  } else if (halves.size < PAIRS_MIN) halves.add(pairOfEquals(p.sourceHash, p.destinationHash));
  const isSilent = border.bothS === 0 || p.second - border.bothS >= SILENT_MIN_S;
  border.isOneWay = halves.size >= PAIRS_MIN && isSilent;
};

/** Suricata's timeout, which is longer than Zeek's, plus the minute by which late flows are shifted. */
const TOLD_WITHIN_S = 660;

/** Like `watchBorder`, for a flow from a log. */
export const watchLoggedBorder = (border: Border, p: Segment, turn: Turn, view: DataView): void => {
  border.unsureUntilS ||= p.second + TOLD_WITHIN_S;
  if (p.protocol === TCP) watchBorder(border, p, turn, view);
};

/** Whether the sensor would miss a response to the current packet. */
export const isUnheard = (border: Border, p: Segment, view: DataView): boolean =>
  border.isOneWay && crosses(p, view);

/** The weight of a datagram whose request or response was not seen. It is never 0, so that floods are still detected. */
export const silenceWeight = (border: Border, p: Segment, view: DataView): number =>
  isUnheard(border, p, view) ? ACQUAINTED_WEIGHT : 1;

/** DNS, NTP and HTTP/3, for which ordinary clients contact many servers. */
export const ASKED_BY_ALL: ReadonlySet<number> = new Set([53, 123, 443]);

/** A lower limit applies at first, because a resolver queries dozens of servers before PAIRS_MIN pairs have been seen. */
const FIRST_PAIRS_MIN = 2;

const mayBeOneWay = ({ isOneWay, bothS, halves, unsureUntilS }: Border, second: number): boolean =>
  isOneWay || (bothS === 0 && (halves.size >= FIRST_PAIRS_MIN || second < unsureUntilS));

/**
 * A direction may also fail later. The site's own resolver must not become a scanner in the minute until that is certain. The doubt
 * must expire, because a link with little TCP may not see another handshake for hours.
 */
const mayHaveFailed = ({ halves, halfS }: Border, p: Segment, view: DataView): boolean =>
  halves.size >= FIRST_PAIRS_MIN &&
  halfS > 0 &&
  p.second - halfS <= SILENT_MIN_S &&
  isLocalAt(p.home, view, p.sourceAt);

/** Games and file sharing query hundreds of hosts at user ports. Only the responses would tell them from a scan. */
const isQueryOfOwn = ({ isOneWay }: Border, p: Segment, view: DataView): boolean =>
  isOneWay && p.destinationPort >= USER_PORT_FROM && isLocalAt(p.home, view, p.sourceAt);

/** Whether the current datagram is an ordinary request or response whose counterpart the sensor may be unable to see. */
export const isHalfOfOrdinary = (border: Border, p: Segment, view: DataView): boolean => {
  if (p.protocol !== UDP || p.payloadBytes === 0) return false;
  if (!mayBeOneWay(border, p.second) && !mayHaveFailed(border, p, view)) return false;
  if (!crosses(p, view)) return false;
  const isAnswer = p.sourcePort < CLIENT_PORT_FROM && p.destinationPort >= CLIENT_PORT_FROM;
  return isAnswer || ASKED_BY_ALL.has(p.destinationPort) || isQueryOfOwn(border, p, view);
};
