/** Why records of an exporter are skipped, and the remedy for each cause. */
import { isTimeSpan, type Said } from './record.ts';

const ENDS_AHEAD =
  "records are skipped whose flows end after their export time: set the exporter's clock, and restart it";
const ENDS_FIRST =
  "records are skipped whose flows end before they begin: set the exporter's clock, and restart it";
const NO_PROTOCOL =
  'records without a protocol are skipped: configure the exporter to send it (protocolIdentifier)';
const IMPOSSIBLE =
  "records with impossible packet counts, byte counts or ports are skipped: check the exporter's template";

export const UNCOUNTED =
  'records without a packet or byte count are skipped: configure the exporter to send both (packetDeltaCount and octetDeltaCount, or initiatorPackets and initiatorOctets)';
export const ALL_EMPTY =
  'records are left out that all count zero packets: turn on accounting in the exporter (on Linux: sysctl net.netfilter.nf_conntrack_acct=1)';
export const NO_ADDRESS =
  'records without a source or destination are skipped: configure the exporter to send both addresses (sourceIPv4Address, destinationIPv4Address)';
export const CUT_OFF =
  'records that are longer than their set are skipped: make the exporter send its templates again';
export const NO_TEMPLATE =
  'records whose template has not arrived are skipped: configure the exporter to send its templates every minute';
export const NO_ROOM =
  'too many exporters send at once, or one keeps changing its port, so templates are forgotten: use more sensors, or fix the source port';

/** Explains why `recordOf` rejected a record. */
export const whyRefused = ({ firstUs, lastUs, protocol }: Said, untilUs: number): string => {
  if (lastUs > untilUs) return ENDS_AHEAD;
  if (!isTimeSpan(firstUs, lastUs)) return ENDS_FIRST;
  return Number.isNaN(protocol) ? NO_PROTOCOL : IMPOSSIBLE;
};
