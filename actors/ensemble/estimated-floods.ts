/** Flows that stand for a flood whose volume `math` has estimated. Their own addresses and ports may be just one of many. */
import type { EstimatedFlood } from '#proto/estimated-flood.ts';
import { formatCidr, parseIp } from '#proto/ip.ts';
import { networkOf } from '#proto/window.ts';
import type { Pending } from './batches.ts';
import { findingAt } from './findings.ts';
import type { Subject } from './subjects.ts';

export const floodAt = ({ verdicts }: Pending, row: number): EstimatedFlood | undefined => {
  const findings = verdicts.get('math')?.findings;
  return findings?.hasFloods ? findingAt(findings, row, 'ddos')?.flood : undefined;
};

/** Like the window of a network, a flow of carpet bombing has no target. */
export const floodSubject = (flow: Subject, { scope, port }: EstimatedFlood): Subject => {
  const subject = { ...flow, ports: port === 0 ? [] : [port] };
  if (scope === 'pair') return subject;
  const host = scope === 'network' ? parseIp(flow.target) : undefined;
  return { ...subject, source: '', ...(host && { target: '', peer: formatCidr(networkOf(host)) }) };
};
