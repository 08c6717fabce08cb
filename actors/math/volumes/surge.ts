/** Packets of one kind that may become a flood of one host: how evenly their senders share them, and which port they go to. */
import type { Reasons } from '../habits/reasons.ts';

/** Senders are hashed into this many groups. More than half must be busy, so a few large streams are never a flood. */
const GROUP_BITS = 5;
const GROUPS = 1 << GROUP_BITS;

/** A flood that has reached its limit. The next `flows` flows of its kind are flagged, unless they come after `untilS`. */
export type Alarm = {
  readonly reasons: Reasons;
  readonly port: number;
  readonly untilS: number;
  flows: number;
};

export type Surge = {
  minute: number;
  packets: number;
  readonly groups: number[];
  /** The port that most packets go to if any does, and its lead over all others together (Boyer and Moore's majority vote). */
  port: number;
  lead: number;
  alarm: Alarm | undefined;
};

export const newSurge = (minute: number): Surge => ({
  ...{ minute, packets: 0, groups: Array(GROUPS).fill(0) },
  ...{ port: 0, lead: 0, alarm: undefined },
});

export const restart = (surge: Surge, minute: number): void => {
  surge.minute = minute;
  surge.packets = surge.lead = 0;
  surge.groups.fill(0);
};

/** The group of the address at `at`. */
export const groupOf = (view: DataView, at: number): number => {
  let hash = 0;
  for (let k = 0; k < 16; k += 4) hash = Math.imul(hash ^ view.getInt32(at + k), 0x9e3779b1);
  return Math.imul(hash ^ (hash >>> 15), 0x85ebca6b) >>> (32 - GROUP_BITS);
};

export const addTo = (surge: Surge, group: number, port: number, packets: number): void => {
  surge.packets += packets;
  surge.groups[group]! += packets;
  surge.lead += port === surge.port ? packets : -packets;
  if (surge.lead >= 0) return;
  surge.port = port;
  surge.lead = -surge.lead;
};

/** Whether the packets reach the limit, and would do so if each group sent as many as the median one. */
export const reaches = ({ packets, groups }: Surge, limit: number): boolean =>
  packets >= limit && groups.filter((one) => GROUPS * one >= limit).length > GROUPS / 2;

/** Such a lead means that about nine tenths of the packets go to one port. */
const LEAD_SHARE_MIN = 0.8;

/** 0 if the flood uses several ports. */
export const portOf = ({ port, lead, packets }: Surge): number =>
  lead >= LEAD_SHARE_MIN * packets ? port : 0;
