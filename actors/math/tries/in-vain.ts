/**
 * Detects slow port scans. A scanner cannot avoid trying closed ports. If it waits a minute between them, no window sees it, so the
 * failures are counted over an hour.
 */

import { F, FEATURE_COUNT, FLOW, FLOW_MARK, flowHandshake } from '#proto/flow-batch.ts';
import type { HomeNetworks } from '#proto/home-networks.ts';
import { TCP, USER_PORT_FROM } from '#proto/ip.ts';
import { digitsAt, pairDigitsAt } from '#proto/known-addresses.ts';
import { holds, type Lru, newLru, peek, touch } from '#proto/lru.ts';
import { isInternalAt } from '#proto/private-networks.ts';
import { goesOnUnheard, isAttempt } from '../habits/attempts.ts';
import { type Kept, keptAt, newKept, settleAt } from '../habits/kept.ts';

/** The ports that one host has tried on another within an hour. `before` has the ports that failed in the previous hour. */
type Asked = {
  sinceS: number;
  failed: number[];
  /** How many of `failed` were open, so that it was the client which left the handshake unfinished. */
  open: number;
  readonly served: number[];
  before: readonly number[];
};

export type InVain = {
  readonly pairs: Kept<Asked>;
  /** By client, server and the server's port, when a connection from a port up to PORT_MAX was last active, s. */
  readonly clients: Lru<string, number>;
};
export const newInVain = (pairsMax: number): InVain => ({
  pairs: newKept(pairsMax),
  clients: newLru(),
});

const HOUR_S = 3_600;
/** Monitors check at least every five minutes. */
const PAUSE_MAX_S = 400;
export const PORTS_IN_VAIN = 15;
/** Higher ports are negotiated for file transfers and calls, and may fail only because a firewall does not know them. */
const PORT_MAX = 10_000;
/** A program that looks for its server on several ports succeeds on some of them. */
const SERVED_SHARE_MAX = 0.5;
const OPEN_SHARE_MAX = 0.5;
const SERVED_MAX = 64;
/** The list of failed ports can outweigh SERVED_MAX served ones but no more, so a client of more ports is never accused. */
const KEPT = { served: SERVED_MAX + 1, failed: SERVED_MAX / SERVED_SHARE_MAX } as const;

/** A flow with one of these marks does not show who failed, or when. */
export const UNUSABLE =
  FLOW_MARK.addressUnknown | FLOW_MARK.timeUnknown | FLOW_MARK.oneWay | FLOW_MARK.excerpt;
const { get, size, offset } = FLOW;

/** TCP sends its first keep-alive after two hours by default. */
const IDLE_MAX_S = 3 * HOUR_S;

/** NAT routers and old systems connect from the same ports that a scanner tries. */
const noteClient = ({ pairs, clients }: InVain, view: DataView, row: number): void => {
  const port = get.sourcePort(view, row);
  if (port < USER_PORT_FROM || port > PORT_MAX || flowHandshake(view, row) !== 'complete') return;
  const key = `${pairDigitsAt(view, row * size + offset.source)}${get.destinationPort(view, row)}`;
  touch(clients, key, get.lastUs(view, row) / 1e6, pairs.sizeMax);
};

/** Whether a service closes or probes an idle connection of such a client. */
const isToOwnClient = (
  { clients }: InVain,
  view: DataView,
  row: number,
  vectors: Float32Array,
): boolean => {
  if (flowHandshake(view, row) !== 'none' || get.destinationPort(view, row) < USER_PORT_FROM)
    return false;
  if (!(vectors[row * FEATURE_COUNT + F.ack_flag_cnt]! > 0)) return false;
  const at = row * size;
  const hosts = digitsAt(view, at + offset.destination) + digitsAt(view, at + offset.source);
  const activeS = peek(clients, `${hosts}${get.sourcePort(view, row)}`);
  return activeS !== undefined && Math.abs(get.firstUs(view, row) / 1e6 - activeS) <= IDLE_MAX_S;
};

/** Exporters count a SYN once for each direction. In packets the client may have repeated its own, but a refusal offers no window. */
const hasSynAck = (view: DataView, row: number, vectors: Float32Array): boolean =>
  get.packets(view, row) > get.forwardPackets(view, row) &&
  vectors[row * FEATURE_COUNT + F.syn_flag_cnt]! >= 2 &&
  vectors[row * FEATURE_COUNT + F.init_bwd_win_byts] !== 0;

/** Returns the number of ports that the source failed to reach on this target within an hour, if it reaches the limit. */
export const tryPort = (
  inVain: InVain,
  home: HomeNetworks,
  view: DataView,
  row: number,
  vectors: Float32Array,
): number | undefined => {
  if (get.protocol(view, row) !== TCP) return undefined;
  noteClient(inVain, view, row);
  const port = get.destinationPort(view, row);
  if (port > PORT_MAX || port === 0) return undefined;
  if ((get.marks(view, row) & UNUSABLE) !== 0 || !isAttempt(view, row, vectors)) return undefined;
  // A session that is seen in one direction does not count as served either, or a few forged ones would hide a whole scan.
  if (isToOwnClient(inVain, view, row, vectors) || goesOnUnheard(view, row, vectors))
    return undefined;
  const { pairs } = inVain;
  const isServed = flowHandshake(view, row) === 'complete';
  const at = row * size;
  const key = pairDigitsAt(view, at + offset.source);
  // Most pairs of hosts have no failures, and need no entry.
  if (isServed && !holds(pairs.settled, key) && !holds(pairs.fresh, key)) return undefined;
  const atS = get.firstUs(view, row) / 1e6;
  const asked = keptAt(
    pairs,
    key,
    (): Asked => ({ sinceS: atS, failed: [], open: 0, served: [], before: [] }),
  );
  if (Math.abs(atS - asked.sinceS) > HOUR_S) {
    asked.before = Math.abs(atS - asked.sinceS) > HOUR_S + PAUSE_MAX_S ? [] : asked.failed;
    asked.sinceS = atS;
    asked.failed = [];
    asked.open = 0;
    asked.served.length = 0;
  }
  const ports = isServed ? asked.served : asked.failed;
  const isNew = ports.length < (isServed ? KEPT.served : KEPT.failed) && !ports.includes(port);
  if (isNew) ports.push(port);
  if (isNew && !isServed && hasSynAck(view, row, vectors)) asked.open += 1;
  if (isServed || asked.failed.length < 2) return undefined;
  settleAt(pairs, key);
  // An internal monitor keeps trying the same dead ports, which tells it nothing new.
  const isInside = isInternalAt(home, view, at + offset.source, at + offset.destination);
  if (isInside && !isNew) return undefined;
  // Half-open health checks find most of their ports open, and a scan finds few.
  if (isInside && asked.open > OPEN_SHARE_MAX * asked.failed.length) return undefined;
  // A port that also accepted a connection does not count, because its service was only down for a while.
  const failed = asked.failed.filter(
    (one) => !asked.served.includes(one) && !(isInside && asked.before.includes(one)),
  ).length;
  if (failed < PORTS_IN_VAIN || asked.served.length > SERVED_SHARE_MAX * failed) return undefined;
  return failed;
};
