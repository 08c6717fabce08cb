/** The weight of a UDP flow without a reported response. Long flows are exported in pieces, and each direction at its own time. */
import { UDP, USER_PORT_FROM } from '#proto/ip.ts';
import {
  ACQUAINTED_WEIGHT,
  acquaint,
  areAcquainted,
  CALLED_WEIGHT,
  isOneHouse,
} from './acquaintances.ts';
import { weightOfEnds } from './datagrams.ts';
import { noteCall } from './failures.ts';
import type { Facts } from './flow-facts.ts';
import type { Segment } from './segment.ts';
import { mix, pair } from './sketch.ts';
import type { Turn } from './turn.ts';
import type { Windows } from './windows.ts';

/** Shorter flows are not remembered, because a flood of them would evict everything else. */
const REMEMBERED_MIN_S = 2;
/** A flow of at least this duration is presumed to be a piece of a longer one. */
const PIECE_MIN_S = 30;
/** Routers export sooner. A flow this long is a finished one from Zeek or Suricata, which log its control connection later. */
const WHOLE_MIN_S = 300;

/** The hash of one direction of a conversation or, without ports, of all traffic between two hosts. */
const wayOf = (p: Segment, isBack: boolean, hasPorts: boolean): number => {
  const source = pair(p.sourceHash, hasPorts ? p.sourcePort : 0);
  const destination = pair(p.destinationHash, hasPorts ? p.destinationPort : 0);
  return isBack ? pair(destination, source) : pair(source, destination);
};

/** Replaces the hash of a port to mean that this direction has been reported. */
const toldIn = ({ protocol }: Segment): number => mix(2 ** 20 + protocol);

/** Also records the hosts without ports, because later fragments have none and are reported as a separate flow. */
const noteBothWays = ({ services, segment: p }: Windows, hasPorts: boolean): void => {
  acquaint(services, wayOf(p, true, hasPorts), toldIn(p), p.second);
  acquaint(services, wayOf(p, true, false), toldIn(p), p.second);
  acquaint(services, wayOf(p, false, false), toldIn(p), p.second);
};

/** A stream lasts longer than the bursts of a flood from many ports. */
const STREAM_MIN_S = 2;
/** Telephones send a datagram every 20 to 40 ms. */
const STREAM_PER_SECOND_MIN = 24;

/** Audio and video go steadily to negotiated ports. */
export const mayBeStream = (p: Segment, facts: Facts): boolean =>
  Math.min(p.sourcePort, p.destinationPort) >= USER_PORT_FROM &&
  facts.seconds >= STREAM_MIN_S &&
  facts.perSecond >= STREAM_PER_SECOND_MIN;

/** A stream's control connection stays open at least as long, so it may be unreported and the hosts may really be known peers. */
const weightOfStream = ({ segment: p }: Windows, view: DataView, facts: Facts): number => {
  if (!facts.isOpenUntold || !mayBeStream(p, facts)) return 1;
  return isOneHouse(p, view) ? CALLED_WEIGHT : ACQUAINTED_WEIGHT;
};

/** The packets per second of the current flow that count as unanswered. */
export const weighFlow = (windows: Windows, view: DataView, turn: Turn, facts: Facts): number => {
  const { services, segment: p, firstSecond } = windows;
  // Some exporters put the IPsec SPI in the port fields, and it differs between the directions.
  const hasPorts = p.protocol === UDP;
  if (facts.seconds >= REMEMBERED_MIN_S) {
    acquaint(services, wayOf(p, false, hasPorts), toldIn(p), p.second);
    if (facts.talked) noteBothWays(windows, hasPorts);
  }
  if (!facts.isUnanswered) return 0;
  if (areAcquainted(services, wayOf(p, true, hasPorts), toldIn(p), p.second)) {
    turn.attempt = false;
    return 0;
  }
  const weight = weightOfEnds(windows, view, turn);
  const lightest = Math.min(weight, weightOfStream(windows, view, facts));
  if (!facts.isExported || facts.seconds < PIECE_MIN_S) return lightest * facts.perSecond;
  // A stream may last for days, so the record of its control connection is renewed before it expires after an hour.
  if (weight === CALLED_WEIGHT) noteCall(windows, view, p.destinationHash, p.sourceHash);
  // If the flow began before the first reported flow, its response or control connection is yet to be reported.
  const isUnderWay = p.second - facts.seconds <= firstSecond || facts.seconds >= WHOLE_MIN_S;
  return Math.min(lightest, isUnderWay ? CALLED_WEIGHT : 1) * facts.perSecond;
};
