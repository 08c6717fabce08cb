/**
 * The source and the target of an incident. The payload names only addresses that a policy may name. The evidence also has protected
 * addresses, and the peers in an incident that accuses only its source.
 */

import { z } from 'zod';
import type { AnomalyPayload } from '#proto/anomaly-payload.ts';
import { formatCidr, formatIp, parseCidr, parseIp } from '#proto/ip.ts';
import type { Json } from '#proto/json.ts';
import { lookupTable } from '#proto/lookup-table.ts';
import { networkOf, SOLE_SHARE } from '#proto/window.ts';
import { NAMES_MAX } from '../names.ts';
import { percent } from './figures.ts';
import { countsPeers } from './habit-words.ts';

/** Addresses or networks in canonical form, which is safe to use in a filter. A list is empty if the addresses are many or unknown. */
export type Ends = { readonly sources: readonly string[]; readonly targets: readonly string[] };

const names = z.array(z.string()).max(NAMES_MAX);
const recordedEnds = z.object({ ends: z.object({ sources: names, targets: names }) });
const flow = z.object({ subject: z.object({ source: z.string(), destination: z.string() }) });
const carpet = z.object({ subject: z.object({ side: z.literal('network'), address: z.string() }) });
const sender = z.object({
  subject: z.object({ side: z.literal('source'), topPeer: z.string(), topPeerShare: z.number() }),
});

/** Returns nothing unless every text is an address, because a partial list would hide the rest. `::` means no address. */
const addressesIn = (texts: readonly string[]): readonly string[] => {
  const parsed = texts.flatMap((text) => {
    const address = parseIp(text);
    return address?.some((byte) => byte !== 0) ? [formatIp(address)] : [];
  });
  return parsed.length === texts.length ? parsed : [];
};

/** Evidence of earlier versions has no `ends`. If the incident has only one flow, that flow's addresses are used. */
const recordedIn = ({ flows }: AnomalyPayload, evidence: Json): Ends => {
  const ends = recordedEnds.safeParse(evidence).data?.ends;
  if (ends !== undefined) return ends;
  const only = flows === 1 ? flow.safeParse(evidence).data?.subject : undefined;
  return { sources: only ? [only.source] : [], targets: only ? [only.destination] : [] };
};

/** The networks over which a flood was spread. If there were too many to record, it is the one that triggered the report. */
const networksIn = ({ type, dst_ip }: AnomalyPayload, evidence: Json): readonly string[] => {
  // A flow that stands for carpet bombing has no target. A flow of any other flood lacks one only if that is protected.
  const isOfFlow = type === 'ddos' && dst_ip === '' && withheldIn(evidence)?.length === 0;
  const host = isOfFlow ? flow.safeParse(evidence).data?.subject.destination : undefined;
  const newest = parseIp(
    carpet.safeParse(evidence).data?.subject.address ?? addressesIn([host ?? ''])[0] ?? '',
  );
  if (newest === undefined) return [];
  const recorded = recordedEnds.safeParse(evidence).data?.ends.targets ?? [];
  const networks = recorded.flatMap((text) => parseCidr(text) ?? []);
  return (networks.length > 0 ? networks : [networkOf(newest)]).map(formatCidr);
};

const hasManyPeers = ({ engines }: AnomalyPayload): boolean =>
  engines.some(({ reasons }) => reasons.some(({ feature }) => countsPeers(feature)));

/** The /64 of a scanner that keeps changing its address; '' for any other incident. */
const scannerNetworkOf = ({ engines }: AnomalyPayload, evidence: Json): string => {
  const isRotated = engines.some(({ reasons }) => reasons[0]?.feature === 'habit.rotatedProbes');
  const source = isRotated && parseIp(flow.safeParse(evidence).data?.subject.source ?? '');
  return source ? formatCidr(networkOf(source)) : '';
};

export const endsOf = (payload: AnomalyPayload, evidence: Json): Ends => {
  const { src_ip, dst_ip } = payload;
  const { sources, targets } = recordedIn(payload, evidence);
  const peers = hasManyPeers(payload) ? [] : targets;
  const scanner = src_ip === '' ? scannerNetworkOf(payload, evidence) : '';
  return {
    sources: scanner !== '' ? [scanner] : addressesIn(src_ip === '' ? sources : [src_ip]),
    targets: [...addressesIn(dst_ip === '' ? peers : [dst_ip]), ...networksIn(payload, evidence)],
  };
};

const withheldAddresses = z.object({ withheld: z.array(z.string()) });

/** Addresses that the settings of the detector protect; undefined where the evidence does not say. */
export const withheldIn = (evidence: Json): readonly string[] | undefined =>
  withheldAddresses.safeParse(evidence).data?.withheld;

const SHOWN = 4;

const listed = (addresses: readonly string[]): string => {
  const more = addresses.length - SHOWN;
  return `${addresses.slice(0, SHOWN).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
};

/** Names a likely target as a starting point when the individual targets are unknown. */
const hintOf = (evidence: Json): readonly string[] => {
  const [newest] = addressesIn([flow.safeParse(evidence).data?.subject.destination ?? '']);
  if (newest !== undefined) return [`The flow that triggered the report went to ${newest}.`];
  const window = sender.safeParse(evidence).data?.subject;
  if (window === undefined || window.topPeerShare < 0.5) return [];
  // A busiest peer that was a bystander is recorded as `::`.
  return addressesIn([window.topPeer]).map(
    (peer) => `${percent(window.topPeerShare)} of the source's recent packets went to ${peer}.`,
  );
};

const receiver = z.object({
  subject: z.object({
    side: z.literal('destination'),
    topPeer: z.string(),
    topPeerShare: z.number(),
  }),
});

/** A window of the target joins the incident of one of its senders, and brings the traffic of the others with it. */
const othersOf = ({ src_ip }: AnomalyPayload, evidence: Json): readonly string[] => {
  const window = receiver.safeParse(evidence).data?.subject;
  if (src_ip === '' || window === undefined) return [];
  if (window.topPeer === src_ip && window.topPeerShare >= SOLE_SHARE) return [];
  return [
    "A window of the target triggered this report, so its counts and the engines' figures include other senders.",
  ];
};

export type EndWords = {
  readonly from: string;
  readonly to: string;
  /** Additional sentences about the source and the target. */
  readonly notes: readonly string[];
};

/** The rules call a flood `dos` if it has fewer senders than `ddosSourcesMin`. Senders of other threats are not counted. */
const SENDERS = lookupTable<string>({
  dos: 'a few addresses',
  ddos: 'many addresses',
});

const CARPET_ADVICE =
  'The flood is spread over many hosts (carpet bombing), and may include further networks. If it fills your uplink, only your provider can filter it.';

export const endWords = (payload: AnomalyPayload, evidence: Json): EndWords => {
  const { sources, targets } = endsOf(payload, evidence);
  const withheld = withheldIn(evidence);
  const orProtected = withheld?.length === 0 ? '' : ' (or a protected one)';
  const isCarpet = networksIn(payload, evidence).length > 0;
  const senders = isCarpet ? 'external addresses' : (SENDERS[payload.type] ?? 'several addresses');
  const hints = targets.length === 0 ? hintOf(evidence) : [];
  // The window of a busy host has several peers, even if the finding is about one connection.
  const mayBeOne = (hints.length > 0 || payload.type !== 'port_scan') && !hasManyPeers(payload);
  const receivers = mayBeOne ? 'one or more addresses' : 'several addresses';
  return {
    from: listed(sources) || payload.src_ip || `${senders}${orProtected}`,
    to: listed(targets) || payload.dst_ip || `${receivers}${orProtected}`,
    notes: [
      ...hints,
      ...othersOf(payload, evidence),
      ...(isCarpet ? [CARPET_ADVICE] : []),
      ...(withheld?.length
        ? [`The detector's settings protect ${withheld.join(', ')} from being blocked.`]
        : []),
    ],
  };
};
