/**
 * Detects that the sensor sees only one direction of the traffic with other networks, because a mirror port copies only one or
 * routing is asymmetric. TCP reveals it, since connections continue without their other half. All datagrams then look unanswered.
 */
import { CLIENT_PORT_FROM } from '#proto/ip.ts';
import { ACQUAINTED_WEIGHT, isOneHouse } from './acquaintances.ts';
import type { Segment } from './segment.ts';
import { pairOfEquals } from './sketch.ts';
import type { Turn } from './turn.ts';

export type Border = {
  /** When a whole handshake was heard across it last, s. */
  bothS: number;
  /** Hashes of pairs of hosts of which one half was heard since then, up to PAIRS_MIN. */
  readonly halves: Set<number>;
  isOneWay: boolean;
  /** Until this second no half may have been told yet: a log tells a connection that it has not seen closed after minutes. */
  unsureUntilS: number;
};

export const newBorder = (): Border => ({
  bothS: 0,
  halves: new Set(),
  isOneWay: false,
  unsureUntilS: 0,
});

const TCP = 6;
const PAIRS_MIN = 32;
/** Halves can be forged; but nobody can keep a sensor from hearing the handshakes of others. */
const SILENT_MIN_S = 60;

const crosses = ({ sourceAt, destinationAt }: Segment, view: DataView): boolean =>
  !isOneHouse(view, sourceAt, destinationAt);

/** Follows the beginnings of TCP conversations. */
export const watchBorder = (border: Border, p: Segment, turn: Turn, view: DataView): void => {
  const isHalf = turn.engaged || (turn.settled && turn.again && !turn.fromInitiator);
  if (!(isHalf || turn.completed) || !crosses(p, view)) return;
  const { halves } = border;
  if (turn.completed) {
    border.bothS = p.second;
    // Clearing allocates, and nearly always there is nothing to clear.
    if (halves.size > 0) halves.clear();
  } else if (halves.size < PAIRS_MIN) halves.add(pairOfEquals(p.sourceHash, p.destinationHash));
  border.isOneWay = halves.size >= PAIRS_MIN && p.second - border.bothS >= SILENT_MIN_S;
};

/** The timeout of Suricata, which is the longer one, and the minute by which late flows are put off. */
const TOLD_WITHIN_S = 660;

/** The same of a flow in a log. */
export const watchLoggedBorder = (border: Border, p: Segment, turn: Turn, view: DataView): void => {
  border.unsureUntilS ||= p.second + TOLD_WITHIN_S;
  if (p.protocol === TCP) watchBorder(border, p, turn, view);
};

/** An answer to the packet in hand would not be heard. */
export const isUnheard = (border: Border, p: Segment, view: DataView): boolean =>
  border.isOneWay && crosses(p, view);

/** How much it tells that the datagram in hand has no answer or no question. It is not nothing: floods are still to be found. */
export const silenceWeight = (border: Border, p: Segment, view: DataView): number =>
  isUnheard(border, p, view) ? ACQUAINTED_WEIGHT : 1;

const UDP = 17;
/** Names, time and HTTP/3: everybody asks many servers for them. */
export const ASKED_BY_ALL: ReadonlySet<number> = new Set([53, 123, 443]);

/** A resolver asks dozens of servers before so many connections have shown what the sensor hears. */
const FIRST_PAIRS_MIN = 2;

const mayBeOneWay = ({ isOneWay, bothS, halves, unsureUntilS }: Border, second: number): boolean =>
  isOneWay || (bothS === 0 && (halves.size >= FIRST_PAIRS_MIN || second < unsureUntilS));

/** The datagram in hand is what ordinary clients ask or are answered, and nobody here can know whether it was in vain. */
export const isHalfOfOrdinary = (border: Border, p: Segment, view: DataView): boolean => {
  if (p.protocol !== UDP || p.payloadBytes === 0) return false;
  if (!mayBeOneWay(border, p.second) || !crosses(p, view)) return false;
  const isAnswer = p.sourcePort < CLIENT_PORT_FROM && p.destinationPort >= CLIENT_PORT_FROM;
  return isAnswer || ASKED_BY_ALL.has(p.destinationPort);
};
