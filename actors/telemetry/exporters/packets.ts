/**
 * Decodes NetFlow v5, v9 (RFC 3954), IPFIX (RFC 7011) and sFlow v5 into flow records. It is pure: the sender and the arrival time
 * are arguments. No packet makes it throw, and unreadable ones are counted.
 */

import { TCP } from '#proto/ip.ts';
import { type Agent, type Agents, agents } from './agents.ts';
import { ARBITRARY, fromInitiator } from './biflows.ts';
import { type Copies, copies } from './copies.ts';
import {
  type Clock,
  type Domain,
  type Domains,
  domainOf,
  keepUnread,
  newDomains,
  noteRate,
  type Sender,
  takeUnread,
} from './domain.ts';
import { type Cells, chooseFamily, hasBothEnds, N, newCells, translate } from './elements.ts';
import { completeEvent, isMereEvent } from './firewall-events.ts';
import * as leftOut from './left-out.ts';
import { clockOf, hasGoneWrong, timesOf, untilOf } from './moments.ts';
import { type FlowRecord, recordOf, type Said, swapped, type Way } from './record.ts';
import { noteStart } from './restart.ts';
import { learnRate, rateOf } from './sampling.ts';
import { unscaled } from './scaled-counts.ts';
import { noteNumber, takeLost } from './sequence.ts';
import { datagramOf, type SampleReader, sampleReader } from './sflow.ts';
import { learnTemplates, readRecord, type Template } from './templates.ts';
import { sinceLast } from './total-counts.ts';
import { ULOGD, withoutAnswer } from './ulogd.ts';
import { version5 } from './version5.ts';

/** Receives the decoder's flows, counters and warnings. `about` names the domain or the sender. */
export type Told = {
  /** The record's addresses are valid only until the next record. */
  readonly flow: (record: FlowRecord, domain: Domain) => void;
  readonly count: (name: Counter, value: number) => void;
  readonly say: (text: string, about: string) => void;
};
export type Counter =
  | 'exporter_packets'
  | 'exporter_packets_malformed'
  /** Copies of sFlow datagrams. */
  | 'exporter_packets_repeated'
  /** Missing by sequence numbers: packets of v9 and sFlow, records of v5 and IPFIX. */
  | 'exporter_packets_lost'
  | 'exporter_records_lost'
  /** Records with missing or impossible values. */
  | 'exporter_records_malformed'
  /** sFlow samples without a readable IP packet. */
  | 'exporter_samples_skipped'
  /** Sets of records whose template never came. */
  | 'exporter_sets_unread';

export type Decoder = (packet: Uint8Array, sender: Sender, nowUs: number) => void;

type Message = {
  readonly domains: Domains;
  readonly domain: Domain;
  readonly clock: Clock;
  readonly cells: Cells;
  readonly told: Told;
  readonly isIpfix: boolean;
};

const said = (value: number | undefined): number | undefined =>
  value === undefined || Number.isNaN(value) ? undefined : value;

/** Returns undefined if the packet or byte count is missing. */
const wayOf = (packets: number, bytes: number, flags: number): Way | undefined => {
  if (Number.isNaN(packets) || Number.isNaN(bytes)) return undefined;
  // Only the low eight bits of the two-byte flags field are used.
  return { packets, bytes, flags: Number.isNaN(flags) ? undefined : flags & 0xff };
};

const optionsFrom = ({ domain, clock, cells: { numbers } }: Message): void => {
  learnRate(domain, numbers, clock.sentUs);
  domain.bootUs = said(numbers[N.bootUs]) ?? domain.bootUs;
  domain.direction = said(numbers[N.direction]) ?? domain.direction;
};

const leaveOut = (why: string, domain: Domain, told: Told): void => {
  told.count('exporter_records_malformed', 1);
  told.say(why, domain.name);
};

/** Validates a flow. An impossible flow is counted and logged, and gives undefined. */
const checked = (flow: Said, clock: Clock, domain: Domain, told: Told): FlowRecord | undefined => {
  const record = recordOf(flow, untilOf(clock));
  if (record === undefined) leaveOut(leftOut.whyRefused(flow, untilOf(clock)), domain, told);
  return record;
};

/** Returns the first number, or the second if the first is missing. */
const either = (one: number, other: number): number => (Number.isNaN(one) ? other : one);

const EMPTY_RUN = 100;

/** Occasional records with zero packets are normal. An exporter that sends nothing else has accounting turned off. */
const noteCount = (packets: number, { domain, cells, told }: Message): void => {
  if (domain.empty === undefined || isMereEvent(cells)) return;
  domain.empty = packets > 0 ? undefined : domain.empty + 1;
  if (domain.empty === EMPTY_RUN) told.say(leftOut.ALL_EMPTY, domain.name);
};

/**
 * Emits the flow in the cells. Records with zero packets are skipped: they describe new connections, which are exported again later.
 * Some exporters sort the endpoints, so all traffic may be in the reverse direction.
 */
const flowFrom = (message: Message, { isOfUlogd, isSorted }: Template): void => {
  const { domains, domain, clock, cells, told } = message;
  const { numbers, addresses } = cells;
  chooseFamily(cells);
  completeEvent(cells);
  const isTotal = Number.isNaN(numbers[N.packets]) && !Number.isNaN(numbers[N.totalPackets]);
  const there = wayOf(
    either(numbers[N.packets]!, either(numbers[N.totalPackets]!, numbers[N.otherPackets]!)),
    either(numbers[N.bytes]!, either(numbers[N.totalBytes]!, numbers[N.otherBytes]!)),
    numbers[N.flags]!,
  );
  const back = wayOf(
    either(numbers[N.backPackets]!, numbers[N.backTotalPackets]!),
    either(numbers[N.backBytes]!, numbers[N.backTotalBytes]!),
    numbers[N.backFlags]!,
  );
  const isTurned = there?.packets === 0 && back !== undefined && back.packets > 0;
  const forward = isTurned ? back : there;
  if (forward === undefined && !isMereEvent(cells)) leaveOut(leftOut.UNCOUNTED, domain, told);
  if (forward !== undefined) noteCount(forward.packets, message);
  if (forward === undefined || forward.packets === 0) return;
  if (!hasBothEnds(cells)) return leaveOut(leftOut.NO_ADDRESS, domain, told);
  translate(cells);
  const times = timesOf(numbers, clock, domain.bootUs);
  const whole = checked(
    {
      addresses: isTurned ? swapped(addresses) : addresses,
      sourcePort: numbers[isTurned ? N.destinationPort : N.sourcePort]!,
      destinationPort: numbers[isTurned ? N.sourcePort : N.destinationPort]!,
      protocol: numbers[N.protocol]!,
      icmp: isTurned ? either(numbers[N.backIcmp]!, numbers[N.icmp]!) : numbers[N.icmp]!,
      firstUs: times.firstUs,
      lastUs: times.lastUs,
      isTimeUnknown: times.isTimeUnknown,
      sampling: rateOf(domain, numbers),
      forward,
      backward: isTurned ? there : back,
    },
    clock,
    domain,
    told,
  );
  const began = either(numbers[N.firstUs]!, numbers[N.firstUptime]!);
  const added =
    isTotal && whole !== undefined && !Number.isNaN(began)
      ? sinceLast(domains.totals, `${domain.name} ${began}`, whole)
      : whole;
  // Open vSwitch is recognised by its relative times. From other exporters, equal counts mean a flood of identical flows.
  const mayBeScaled = !Number.isNaN(numbers[N.firstAgoUs]);
  if (added === undefined) return;
  const record = fromInitiator(added, cells, isSorted ? ARBITRARY : domain.direction);
  if (isOfUlogd && !domain.isOfUlogd) told.say(ULOGD, domain.name);
  domain.isOfUlogd ||= isOfUlogd;
  if (isOfUlogd) told.flow(withoutAnswer(record), domain);
  else tell(mayBeScaled ? unscaled(domain.scale, record) : record, domain, told);
};

/** No real network has this many consecutive TCP flows without any flag. */
const FLAGLESS_RUN = 1_000;
const FLAGLESS =
  'an exporter sends no TCP flags, so they are inferred from packet sizes: configure it to send them (tcpControlBits) if it can';

/** Emits a flow, and warns if its domain samples packets or omits TCP flags. */
const tell = (record: FlowRecord, domain: Domain, told: Told): void => {
  if (record.protocol === TCP) {
    domain.flagless = record.forward.flags ? 0 : domain.flagless + 1;
    if (domain.flagless === FLAGLESS_RUN) told.say(FLAGLESS, domain.name);
  }
  if (record.sampling > 1 && noteRate(domain, record.sampling, record.lastUs)) {
    const share = `one packet of ${Math.round(record.sampling)}`;
    told.say(`an exporter samples ${share}: samples show only floods`, domain.name);
  }
  told.flow(record, domain);
};

/** Reads the records of a set, and returns their number. */
const readSet = (
  message: Message,
  template: Template,
  view: DataView,
  from: number,
  end: number,
): number => {
  let at = from;
  let records = 0;
  while (end - at >= template.bytesMin) {
    at = readRecord(template, view, at, end, message.cells);
    if (at === -1) {
      leaveOut(leftOut.CUT_OFF, message.domain, message.told);
      break;
    }
    records += 1;
    if (template.isOptions) optionsFrom(message);
    else flowFrom(message, template);
  }
  return records;
};

const viewOf = (bytes: Uint8Array): DataView =>
  new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);

/**
 * Reads the records whose templates have arrived since. Flows wait for the options that follow their template in its packet, which
 * give the sampling rate and the boot time. Their packets were already counted on arrival.
 */
const readWaiting = (message: Message, areOptions: boolean): void => {
  for (const { template, bytes, clock } of takeUnread(
    message.domains,
    message.domain,
    areOptions,
  )) {
    readSet({ ...message, clock }, template, viewOf(bytes), 0, bytes.length);
  }
};

/** Reads all sets. Returns the number of records, undefined if a template was missing, or false if the packet is malformed. */
const readSets = (
  message: Message,
  packet: Uint8Array,
  from: number,
): number | false | undefined => {
  const { domains, domain, clock, isIpfix } = message;
  const view = viewOf(packet);
  const kinds = isIpfix ? [2, 3] : [0, 1];
  let records: number | undefined = 0;
  let isSound = true;
  for (let at = from; packet.length - at >= 4; ) {
    const id = view.getUint16(at, false);
    const end = at + view.getUint16(at + 2, false);
    const first = at + 4;
    // Palo Alto fills its packets up with zeros.
    if (end === at && packet.subarray(at).every((byte) => byte === 0)) break;
    if (end < first || end > packet.length) return false;
    at = end;
    if (kinds.includes(id)) {
      const kind = { isOptions: id === kinds[1], isIpfix };
      if (!learnTemplates(domain.templates, view, first, end, kind)) isSound = false;
      readWaiting(message, true);
      continue;
    }
    if (id < 256) continue;
    const template = domain.templates.byId.get(id);
    if (template !== undefined) {
      if (!template.isOptions) readWaiting(message, false);
      const read = readSet(message, template, view, first, end);
      if (records !== undefined) records += read;
      continue;
    }
    records = undefined;
    // The `slice` of a Buffer is no copy, and would keep the whole packet in memory.
    keepUnread(domains, domain, { id, bytes: new Uint8Array(packet.subarray(first, end)), clock });
  }
  return isSound && records;
};

const lostIn = (
  domain: Domain | Agent,
  number: number,
  count: number | undefined,
  unit: 'packets' | 'records',
  told: Told,
  nowUs: number,
): void => {
  const lost = takeLost(domain.sequence, nowUs);
  const isRestarted = noteNumber(domain.sequence, number, count, nowUs) === 'restarted';
  if (isRestarted) told.say('an exporter has reset its sequence numbers', domain.name);
  if (lost > 0) {
    told.count(`exporter_${unit}_lost`, lost);
    told.say(`${unit} of an exporter were lost on their way`, domain.name);
  }
};

const PROTOCOLS = {
  5: { name: 'NetFlow 5', headBytes: 24 },
  9: { name: 'NetFlow 9', headBytes: 20 },
  10: { name: 'IPFIX', headBytes: 16 },
} as const;
type Version = keyof typeof PROTOCOLS;

const isVersion = (version: number): version is Version => version in PROTOCOLS;

/** The decoder state that all packets share. */
type Reading = {
  readonly domains: Domains;
  readonly cells: Cells;
  readonly samples: SampleReader;
  readonly agentOf: Agents;
  readonly firstOf: Copies;
  readonly told: Told;
};
type Fault = string | undefined;

/** Reads the flows of a NetFlow or IPFIX packet whose header is complete. */
const readFlows = (
  { domains, cells, told }: Reading,
  packet: Uint8Array,
  version: Version,
  sender: Sender,
  nowUs: number,
): Fault => {
  const view = viewOf(packet);
  const { name, headBytes } = PROTOCOLS[version];
  const id = version === 5 ? view.getUint16(20, false) : view.getUint32(headBytes - 4, false);
  const domain = domainOf(domains, sender, name, id, nowUs);
  const clock = clockOf(view, version, nowUs, domain.clock);
  if (hasGoneWrong(domain.clock, clock)) {
    told.say(`the clock of an exporter is off by ${-clock.offUs / 1e6} s`, domain.name);
  }
  if (noteStart(domains, domain, clock, view)) told.say('an exporter started anew', domain.name);
  domain.clock = clock;
  if (version === 5) {
    const count = version5(view, clock, (flow) => {
      const record = checked(flow, clock, domain, told);
      if (record !== undefined) tell(record, domain, told);
    });
    if (count === undefined) return 'a packet of NetFlow v5 does not match its length field';
    lostIn(domain, view.getUint32(16, false), count, 'records', told, nowUs);
    return undefined;
  }
  const isIpfix = version === 10;
  const message = { domains, domain, clock, cells, told, isIpfix };
  const records = readSets(message, packet, headBytes);
  readWaiting(message, false);
  // Version 9 numbers packets, IPFIX numbers records.
  const number = view.getUint32(isIpfix ? 8 : 12, false);
  const count = isIpfix ? (records === false ? undefined : records) : 1;
  lostIn(domain, number, count, isIpfix ? 'records' : 'packets', told, nowUs);
  return records === false ? 'a set of records has an impossible length or template' : undefined;
};

const readSamples = (
  { domains, samples, agentOf, firstOf, told }: Reading,
  view: DataView,
  sender: Sender,
  nowUs: number,
): Fault => {
  const datagram = datagramOf(view);
  if (datagram === undefined) return 'a packet of sFlow is cut off';
  const domain = domainOf(domains, sender, 'sFlow', datagram.subAgent, nowUs);
  const agent = agentOf(domain, datagram.agent, view);
  const first = firstOf(view, datagram.sequence, agent, nowUs);
  // A copy from another sender has a place in that sender's sequence.
  if (first !== agent) lostIn(agent, datagram.sequence, 1, 'packets', told, nowUs);
  if (first !== undefined) {
    told.count('exporter_packets_repeated', 1);
    return undefined;
  }
  const isWhole = samples(view, datagram.at, nowUs, (record) => {
    if (record === undefined) told.count('exporter_samples_skipped', 1);
    else tell(record, domain, told);
  });
  return isWhole ? undefined : 'a sample of sFlow does not match its length field';
};

const readPacket = (reading: Reading, packet: Uint8Array, sender: Sender, nowUs: number): Fault => {
  const view = viewOf(packet);
  if (packet.length >= 4 && view.getUint32(0, false) === 5) {
    return readSamples(reading, view, sender, nowUs);
  }
  const version = packet.length < 2 ? 0 : view.getUint16(0, false);
  if (!isVersion(version)) return 'a packet is not NetFlow v5 or v9, IPFIX or sFlow v5';
  if (packet.length < PROTOCOLS[version].headBytes) return 'a packet is cut off';
  if (version === 10 && view.getUint16(2, false) !== packet.length) {
    return 'a packet of IPFIX does not match its length field';
  }
  return readFlows(reading, packet, version, sender, nowUs);
};

export const decoder = (told: Told): Decoder => {
  const giveUp: Domains['giveUp'] = (sets, { name }) => {
    told.count('exporter_sets_unread', sets);
    told.say(leftOut.NO_TEMPLATE, name);
  };
  const domains = newDomains(giveUp, ({ name }) => told.say(leftOut.NO_ROOM, name));
  const sflow = { samples: sampleReader(), agentOf: agents(), firstOf: copies() };
  const reading = { domains, cells: newCells(), ...sflow, told };
  return (packet, sender, nowUs) => {
    told.count('exporter_packets', 1);
    const fault = readPacket(reading, packet, sender, nowUs);
    if (fault === undefined) return;
    told.count('exporter_packets_malformed', 1);
    told.say(fault, sender.address);
  };
};
