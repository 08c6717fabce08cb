/**
 * Detects exfiltration over ICMP. Ordinary pings repeat one pattern behind a timestamp, while these each carry a different piece of
 * a file, which the echo confirms. Two-way tunnels get longer replies, and are detected by the rule `ping_channel`.
 */
import { renew } from '#proto/bounded-map.ts';
import { FLOW, FLOW_MARK } from '#proto/flow-batch.ts';
import { isIcmp } from '#proto/ip.ts';
import { pairDigitsAt } from '#proto/known-addresses.ts';

type Told = {
  readonly sinceS: number;
  bytes: number;
  /** The starts of the newest flows, which a restarted source may repeat, s. Habits that an earlier version saved lack them. */
  countedS?: readonly number[];
};

/** Payload of pings that differed from the one before, by pair of hosts and within an hour. */
export type Pings = Map<string, Told>;

const HOUR_S = 3_600;
export const PING_BYTES = 4_000;
const FLOWS_KEPT = 64;
const PAIRS_MAX = 1_024;
/** Both directions together carry at most twice the data, with a margin for lost packets. */
const ECHO_MAX = 2.1;
const UNUSABLE = FLOW_MARK.addressUnknown | FLOW_MARK.timeUnknown;

const { get, size, offset } = FLOW;

/** Returns the bytes that one host has sent to another in changing pings, if they reach the limit. */
export const hearPings = (pings: Pings, view: DataView, row: number): number | undefined => {
  if (!isIcmp(get.protocol(view, row)) || (get.marks(view, row) & UNUSABLE) !== 0) return undefined;
  const told = get.nameBytes(view, row);
  if (told === 0 || get.payloadBytes(view, row) > ECHO_MAX * told) return undefined;
  const key = pairDigitsAt(view, row * size + offset.source);
  const atS = get.firstUs(view, row) / 1e6;
  const known = pings.get(key);
  const isRecent = known !== undefined && Math.abs(atS - known.sinceS) <= HOUR_S;
  const now: Told = isRecent ? known : { sinceS: atS, bytes: 0 };
  const { countedS = [] } = now;
  if (!countedS.includes(atS)) {
    now.bytes += told;
    now.countedS = [...countedS, atS].slice(-FLOWS_KEPT);
  }
  renew(pings, key, now, PAIRS_MAX);
  return now.bytes >= PING_BYTES ? now.bytes : undefined;
};
