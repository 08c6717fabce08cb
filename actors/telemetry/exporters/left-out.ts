/** Why records of an exporter are left out, and what its owner can do about it. */
import type { Said } from './record.ts';

const ENDS_AHEAD =
  'records are left out whose flows end after the packet that tells them: set the clock of the exporter, and start it anew';
const ENDS_FIRST =
  'records are left out whose flows end before they begin: set the clock of the exporter, and start it anew';
const NO_PROTOCOL =
  'records are left out that name no protocol: have the exporter tell it (protocolIdentifier)';
const IMPOSSIBLE =
  'records are left out with numbers of packets, bytes or ports that no flow can have: check the template of the exporter';

export const UNCOUNTED =
  'records are left out that count no packets or no bytes: have the exporter tell both (packetDeltaCount and octetDeltaCount, or initiatorPackets and initiatorOctets)';
export const ALL_EMPTY =
  'records are left out that all count zero packets: turn on accounting in the exporter (on Linux: sysctl net.netfilter.nf_conntrack_acct=1)';
export const NO_ADDRESS =
  'records are left out that name no source or no destination: have the exporter tell both addresses (sourceIPv4Address, destinationIPv4Address)';
export const CUT_OFF =
  'records are left out that are longer than their set: have the exporter send its templates again';
export const NO_TEMPLATE =
  'records are left out whose template has not come: have the exporter send its templates every minute';

/** Of what `recordOf` has refused. */
export const whyRefused = ({ firstUs, lastUs, protocol }: Said, untilUs: number): string => {
  if (lastUs > untilUs) return ENDS_AHEAD;
  if (!(firstUs > 0 && firstUs <= lastUs)) return ENDS_FIRST;
  return Number.isNaN(protocol) ? NO_PROTOCOL : IMPOSSIBLE;
};
