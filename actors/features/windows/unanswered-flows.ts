/** The weight of a UDP flow without a reported response. Long flows are exported in pieces, and each direction at its own time. */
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

const UDP = 17;
/** Floods of short flows would wash everything else out of the memory. */
const REMEMBERED_MIN_S = 2;
/** Such a flow is a piece of a longer one. */
const PIECE_MIN_S = 30;
/** Routers tell a flow sooner. What Zeek and Suricata tell after so long is over, and they tell the call for it afterwards. */
const WHOLE_MIN_S = 300;

/** One direction of a conversation, or without its ports of all between two hosts. */
const wayOf = (p: Segment, isBack: boolean, hasPorts: boolean): number => {
  const source = pair(p.sourceHash, hasPorts ? p.sourcePort : 0);
  const destination = pair(p.destinationHash, hasPorts ? p.destinationPort : 0);
  return isBack ? pair(destination, source) : pair(source, destination);
};

/** Instead of the hash of a port: this direction has been told. */
const toldIn = ({ protocol }: Segment): number => mix(2 ** 20 + protocol);

/** Later fragments of its datagrams have no ports, and are told as a flow of their own. */
const noteBothWays = ({ services, segment: p }: Windows, hasPorts: boolean): void => {
  acquaint(services, wayOf(p, true, hasPorts), toldIn(p), p.second);
  acquaint(services, wayOf(p, true, false), toldIn(p), p.second);
  acquaint(services, wayOf(p, false, false), toldIn(p), p.second);
};

/** Below it are the ports of services; sound and pictures go to ports that were agreed for them. */
const STREAM_PORT_MIN = 1_024;
/** More than a burst, in which a flood from many ports comes. */
const STREAM_MIN_S = 2;
/** Telephones send a datagram every 20 to 40 ms. */
const STREAM_PER_SECOND_MIN = 24;

/** The connection that has asked for a stream stays open at least as long, so it may not have been told yet. Its ends may know each other. */
const weightOfStream = ({ segment: p }: Windows, view: DataView, facts: Facts): number => {
  const isAgreed = Math.min(p.sourcePort, p.destinationPort) >= STREAM_PORT_MIN;
  const isSteady = facts.seconds >= STREAM_MIN_S && facts.perSecond >= STREAM_PER_SECOND_MIN;
  if (!facts.isOpenUntold || !isAgreed || !isSteady) return 1;
  return isOneHouse(view, p.sourceAt, p.destinationAt) ? CALLED_WEIGHT : ACQUAINTED_WEIGHT;
};

/** Packets a second of the flow in hand that count as unanswered. */
export const weighFlow = (windows: Windows, view: DataView, turn: Turn, facts: Facts): number => {
  const { services, segment: p, firstSecond } = windows;
  // Some exporters write the keys of IPsec for its ports, which differ between directions.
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
  // A stream goes on for days, and the call for it would be forgotten after an hour.
  if (weight === CALLED_WEIGHT) noteCall(windows, p.destinationHash, p.sourceHash);
  // Of what began before the first flow that was told, the answer or the call is still to come.
  const isUnderWay = p.second - facts.seconds <= firstSecond || facts.seconds >= WHOLE_MIN_S;
  return Math.min(lightest, isUnderWay ? CALLED_WEIGHT : 1) * facts.perSecond;
};
