/** How to find the packets of an incident, or for flow records and logs, the entries to look for. */

import { z } from 'zod';
import { type AnomalyPayload, STANDARD_INPUT } from '#proto/anomaly-payload.ts';
import type { Json } from '#proto/json.ts';
import { LINUX_VXLAN_PORT } from '#proto/service-ports.ts';
import { isDenial } from '#proto/threats.ts';
import { quoted } from '#runtime/cli/shell-words.ts';
import { COUNTED_AT } from '../flow-times.ts';
import { instant } from './figures.ts';
import { during, type Filter, filterOf, type Selection, selectionOf } from './filters.ts';
import { isDhcpFlood, isStorm } from './storms.ts';

/** The position in the input of the flow that triggered the report. */
type Origin = {
  readonly unit: 'packet' | 'row' | 'offset';
  /** Packets and rows count from 1. */
  readonly number: number;
  /** The index of the file within the source, from 0. For Kafka, it is the partition. */
  readonly file: number;
};

export type Packets = {
  /** The kind of the source, and the name of its file, interface, table or topic. */
  readonly capture: AnomalyPayload['capture'];
  /** Capture time; both bounds are inclusive. The packets of flow records may lie outside them. */
  readonly fromMs: number;
  readonly toMs: number;
  /** Null if no address is known. Only the display filter includes the time range, which BPF cannot express. */
  readonly bpf: string | null;
  readonly displayFilter: string | null;
  readonly origin: Origin | null;
  /** Empty unless the source has packets. */
  readonly commands: readonly { readonly purpose: string; readonly command: string }[];
  readonly text: readonly string[];
};

/** Collectors and logs are omitted. Their positions count from when the node opened them, and cannot locate a record. */
const UNITS = new Map<string, Origin['unit']>([
  ['pcap', 'packet'],
  ['flows', 'row'],
  ['kafka', 'offset'],
]);

const recordedOrigin = z.object({
  subject: z.object({ origin: z.object({ file: z.int().min(0), number: z.int().min(0) }) }),
});

const originOf = (source: string, evidence: Json): Origin | null => {
  const unit = UNITS.get(source);
  const origin = recordedOrigin.safeParse(evidence).data?.subject.origin;
  return unit === undefined || origin === undefined ? null : { unit, ...origin };
};

const originText = ({ unit, number, file }: Origin): string => {
  if (unit === 'offset')
    return `The flow that triggered the report has offset ${number} in partition ${file}.`;
  const place = file === 0 ? '' : ` (in file ${file + 1} of those that the node has read)`;
  return unit === 'packet'
    ? `The flow that triggered the report begins with packet ${number}${place}.`
    : `The flow that triggered the report is row ${number}${place}, not counting the header.`;
};

/** What the fields of a record are called: source, target, the target's port. */
const FIELDS = new Map([
  ['zeek', ['id.orig_h', 'id.resp_h', 'id.resp_p']],
  ['eve', ['src_ip', 'dest_ip', 'dest_port']],
]);

const soughtIn = (source: string, { sources, targets, ports, protocol }: Selection): string => {
  const names = FIELDS.get(source) ?? ['source', 'destination', 'destination port'];
  const conditions = [sources, targets, ports, protocol === '' ? [] : [protocol]].flatMap(
    (values, k) =>
      values.length === 0 ? [] : [`${names[k] ?? 'protocol'} ${values.join(' or ')}`],
  );
  return conditions.length === 0 ? '' : ` with ${conditions.join(', ')}`;
};

const placeText = (
  { source, path }: Packets['capture'],
  selection: Selection,
  times: string,
): string => {
  if (source === 'pcap' && path === STANDARD_INPUT)
    return `The packets were read from standard input, ${times}. The node stores no packets.`;
  if (source === 'pcap') return `The packets are in the capture ${path}, ${times}.`;
  if (source === 'live')
    return `The packets were seen on interface ${path} ${times}. The node stores no packets.`;
  if (source === 'synthetic')
    return `The packets are synthetic traffic that the node generated, ${times}. They are in no file.`;
  const place = source === 'netflow' ? "the routers' flow exports" : path || source;
  return `The node saw records, not packets. Look in ${place} for records${soughtIn(source, selection)}, ${times}.`;
};

const COUNTED_WORDS = {
  start: 'A record counts when it begins, so its packets may go on after these times.',
  end: 'A record counts when it ends, or minutes later if it arrives late, so it may have begun long before these times.',
  either: 'A record counts at one moment, so its packets may lie before or after these times.',
} as const;

const UNPACKERS = new Map([
  ['gz', 'gzip'],
  ['zst', 'zstd'],
  ['xz', 'xz'],
]);

/** Builds the command that reads a capture. The `./` keeps a file name from being taken for an option or standard input. */
const reading = (path: string, program: string, rest: string): string => {
  const file = quoted(`./${path}`);
  const unpacker = UNPACKERS.get(path.slice(path.lastIndexOf('.') + 1));
  return unpacker === undefined
    ? `${program} -r ${file} ${rest}`
    : `${unpacker} -dc ${file} | ${program} -r - ${rest}`;
};

/** The sensor decapsulates VXLAN on this port, but Wireshark does so only when it is told to. */
const TSHARK = `tshark -n -d udp.port==${LINUX_VXLAN_PORT},vxlan`;

const commandsOf = (payload: AnomalyPayload, { bpf, display }: Filter): Packets['commands'] => {
  const { source, path } = payload.capture;
  const [tcpdump, hardware] = isStorm(payload)
    ? ['tcpdump -n -e', ", with their senders' MAC addresses"]
    : ['tcpdump -n', ''];
  if (path === '') return [];
  if (source === 'live') {
    const command = `${tcpdump} -i ${quoted(path)} ${quoted(bpf)}`;
    return [{ purpose: `show matching packets live${hardware}`, command }];
  }
  if (source !== 'pcap' || path === STANDARD_INPUT) return [];
  return [
    {
      purpose: 'show them (run this in the folder of the capture)',
      command: reading(path, TSHARK, `-Y ${quoted(display)}`),
    },
    {
      purpose: `show matching packets in the whole capture${hardware}`,
      command: reading(path, tcpdump, quoted(bpf)),
    },
  ];
};

/** The filter cannot simply allow for VLAN tags, because tcpdump refuses `vlan` on link types without them. */
const WRAPPED =
  "tcpdump's filter does not look behind VLAN tags (put `vlan and` before it) or into tunnels. Wireshark's does.";

/** Describes the limitations of the filter. */
const limitsOf = (payload: AnomalyPayload, { sources, targets, protocol }: Selection): string[] => {
  const { engines, capture } = payload;
  const isHabit = engines.some(({ reasons }) =>
    reasons.some(({ feature }) => feature.startsWith('habit.')),
  );
  return [
    ...(sources.length === 0
      ? [
          'The individual sources are not known, so the filter also matches legitimate traffic of the same kind.',
        ]
      : []),
    ...(sources.length > 0 && targets.length === 0 && protocol !== 'arp'
      ? [
          'The individual targets are not known, so the filter also matches other traffic of the source.',
        ]
      : []),
    ...(isDenial(payload.type) && protocol !== '' && !isStorm(payload)
      ? [
          'If the flood also used other protocols or ports, the filter leaves them out, although the counts may include them.',
        ]
      : []),
    ...(isDhcpFlood(payload)
      ? ['DHCP requests count towards the broadcast address, whichever server they go to.']
      : []),
    ...(isHabit
      ? [
          "The host's earlier traffic also counted. Remove the time range from the filter to see it.",
        ]
      : []),
    ...(capture.source === 'pcap' || capture.source === 'live' ? [WRAPPED] : []),
  ];
};

/** `evidence` is null where it is not known. */
export const packetsOf = (payload: AnomalyPayload, evidence: Json): Packets => {
  const { source, path } = payload.capture;
  const capture = { source, path };
  const [fromMs, toMs] = [Math.floor(payload.first_seen_ms), Math.floor(payload.last_seen_ms)];
  const selection = selectionOf(payload, evidence);
  const timeless = filterOf(selection);
  const filter = timeless && {
    ...timeless,
    display: during(timeless.display, source, fromMs, toMs),
  };
  const origin = originOf(source, evidence);
  const countedAt = COUNTED_AT.get(source);
  return {
    ...{ capture, fromMs, toMs, origin },
    ...{ bpf: filter?.bpf ?? null, displayFilter: filter?.display ?? null },
    commands: filter === undefined ? [] : commandsOf(payload, filter),
    text: [
      placeText(capture, selection, `from ${instant(fromMs)} to ${instant(toMs)}`),
      ...(countedAt === undefined ? [] : [COUNTED_WORDS[countedAt]]),
      ...(origin === null ? [] : [originText(origin)]),
      ...(filter === undefined
        ? ['No address is known, so there is no filter.']
        : limitsOf(payload, selection)),
    ],
  };
};
