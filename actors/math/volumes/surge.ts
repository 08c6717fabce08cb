/** Packets of one kind that may become a flood: how evenly they are spread over their senders and receivers, and which port they go to. */
import type { EstimatedFlood } from '#proto/estimated-flood.ts';
import { TCP, UDP } from '#proto/ip.ts';
import type { Reasons } from '../habits/reasons.ts';
import type { Direction } from './direction.ts';

/** Addresses are hashed into this many groups. More than half must be busy, so a few large streams are never a distributed flood. */
const GROUP_BITS = 5;
const GROUPS = 1 << GROUP_BITS;

/** A flood that has reached its limit. The next `flows` flows of its kind are flagged, if they come soon after `atS`. */
export type Alarm = {
  readonly reasons: Reasons;
  readonly flood: EstimatedFlood;
  /** The sender of the flow that raised it. */
  readonly sender: string;
  readonly atS: number;
  flows: number;
};

export type Surge = {
  minute: number;
  packets: number;
  /** The packets by group. */
  readonly senders: number[];
  readonly receivers: number[];
  /** The port that most packets go to if any does, and its lead over all others together (Boyer and Moore's majority vote). */
  port: number;
  lead: number;
  alarm: Alarm | undefined;
};

export const newSurge = (minute: number): Surge => ({
  ...{ minute, packets: 0, senders: Array(GROUPS).fill(0), receivers: Array(GROUPS).fill(0) },
  ...{ port: 0, lead: 0, alarm: undefined },
});

export const restart = (surge: Surge, minute: number): void => {
  surge.minute = minute;
  surge.packets = surge.lead = 0;
  surge.senders.fill(0);
  surge.receivers.fill(0);
};

/** The group of the address at `at`. */
export const groupOf = (view: DataView, at: number): number => {
  let hash = 0;
  for (let k = 0; k < 16; k += 4) hash = Math.imul(hash ^ view.getInt32(at + k), 0x9e3779b1);
  return Math.imul(hash ^ (hash >>> 15), 0x85ebca6b) >>> (32 - GROUP_BITS);
};

export const addTo = (
  surge: Surge,
  { view, from, to, protocol, toPort, estimate }: Direction,
): void => {
  const port = protocol === TCP || protocol === UDP ? toPort : 0;
  surge.packets += estimate;
  surge.senders[groupOf(view, from)]! += estimate;
  surge.receivers[groupOf(view, to)]! += estimate;
  surge.lead += port === surge.port ? estimate : -estimate;
  if (surge.lead >= 0) return;
  surge.port = port;
  surge.lead = -surge.lead;
};

/** Whether the packets would reach the limit if each group had as many as the median one. */
export const isSpread = (groups: readonly number[], limit: number): boolean =>
  groups.filter((one) => GROUPS * one >= limit).length > GROUPS / 2;

/** Such a lead means that about nine tenths of the packets go to one port. */
const LEAD_SHARE_MIN = 0.8;

/** 0 if the flood uses several ports. The `usual` packets may go to another, where each takes two from the lead. */
export const portOf = ({ port, lead, packets }: Surge, usual: number): number =>
  lead + 2 * Math.min(usual, packets / 4) >= LEAD_SHARE_MIN * packets ? port : 0;
