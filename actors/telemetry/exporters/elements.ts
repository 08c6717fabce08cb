/**
 * The information elements that describe a flow, by their IANA numbers. The field types of NetFlow v9 (RFC 3954) are the
 * same up to 127. Everything else in a record is skipped by its length.
 */
import { isV4 } from '#proto/ip.ts';
import { unreachable } from '#proto/result.ts';
import { ADDRESSES_BYTES } from './record.ts';

/** Indexes into `Cells.numbers`. Values that a record lacks are NaN. */
export const N = {
  bytes: 0,
  packets: 1,
  /** Egress counts, which are used if the record has no others. */
  otherBytes: 2,
  otherPackets: 3,
  flags: 4,
  protocol: 5,
  sourcePort: 6,
  destinationPort: 7,
  icmp: 8,
  /** Milliseconds since the exporter's start. */
  firstUptime: 9,
  lastUptime: 10,
  /** Microseconds since 1970. */
  firstUs: 11,
  lastUs: 12,
  bootUs: 13,
  /** Microseconds before the packet was sent. */
  firstAgoUs: 14,
  lastAgoUs: 15,
  backBytes: 16,
  backPackets: 17,
  backFlags: 18,
  samplingInterval: 19,
  /** The packets skipped after each sampling interval, which may itself span several packets. */
  samplingSpace: 20,
  sampler: 21,
  /** The destination IPv4 address and port after NAT. */
  translatedAddress: 22,
  translatedPort: 23,
  /** Firewall fields: payload bytes without headers, the connection event, and its time in microseconds since 1970. */
  payloadBytes: 24,
  backPayloadBytes: 25,
  event: 26,
  eventUs: 27,
  /** The IPv4 addresses. IPv6 addresses are stored in `addresses`, and their numbers here only say whether they are nonzero. */
  source4: 28,
  destination4: 29,
  source6: 30,
  destination6: 31,
  /** Sampling as `size` packets out of `population`, or as a probability for each packet. */
  samplingSize: 32,
  samplingPopulation: 33,
  samplingProbability: 34,
  /** Counts since the start of the flow, not since its last record (total-counts.ts). */
  totalBytes: 35,
  totalPackets: 36,
  backTotalBytes: 37,
  backTotalPackets: 38,
  durationUs: 39,
  backIcmp: 40,
  /** How the exporter chose the source of a record with both directions (biflows.ts). */
  direction: 41,
  /** One packet in this many is sampled. Unlike `samplingInterval`, it includes the skipped packets. */
  samplingRate: 42,
  /** The interfaces by which a flow came and left, or the one that an option describes. */
  ingress: 43,
  egress: 44,
} as const;
const NUMBERS = Object.keys(N).length;

/** The decoded values of one record. All fields are views of `memory`, so a single copy resets them. */
export type Cells = {
  readonly memory: Uint8Array;
  readonly numbers: Float64Array;
  readonly addresses: Uint8Array;
  readonly addressView: DataView;
};
export const newCells = (): Cells => {
  const buffer = new ArrayBuffer(ADDRESSES_BYTES + 8 * NUMBERS);
  return {
    memory: new Uint8Array(buffer),
    numbers: new Float64Array(buffer, ADDRESSES_BYTES).fill(Number.NaN),
    addresses: new Uint8Array(buffer, 0, ADDRESSES_BYTES),
    addressView: new DataView(buffer, 0, ADDRESSES_BYTES),
  };
};

const NOTHING_SAID = newCells().memory;
export const clearCells = ({ memory }: Cells): void => memory.set(NOTHING_SAID);

const putAddress4 = (addresses: DataView, from: number, address: number): void => {
  if (Number.isNaN(address)) return;
  addresses.setFloat64(from, 0);
  addresses.setUint32(from + 8, 0xffff);
  addresses.setUint32(from + 12, address);
};

/** A template may have both address families, in any order. The unused family is all zeros. */
export const chooseFamily = ({ numbers, addressView }: Cells): void => {
  const source = numbers[N.source4]!;
  const destination = numbers[N.destination4]!;
  if (!source && !destination && (numbers[N.source6] || numbers[N.destination6])) return;
  putAddress4(addressView, 0, source);
  putAddress4(addressView, 16, destination);
};

/** Records from switches may have only MAC addresses, and aggregated records only one endpoint. */
export const hasBothEnds = ({ numbers }: Cells): boolean =>
  (numbers[N.source4]! >= 0 || numbers[N.source6]! >= 0) &&
  (numbers[N.destination4]! >= 0 || numbers[N.destination6]! >= 0);

/**
 * A NAT router reports each packet as it arrived, so responses go to its public address and match no request. In both directions, the
 * real endpoints are the source before translation and the destination after it.
 */
export const translate = ({ numbers, addresses, addressView }: Cells): void => {
  const address = numbers[N.translatedAddress]!;
  if (!(address > 0 && address <= 0xffff_ffff) || !isV4(addresses)) return;
  putAddress4(addressView, 16, address);
  numbers[N.destinationPort] = numbers[N.translatedPort] || numbers[N.destinationPort]!;
};

/** How a field is read, and its index in N. It is data, because V8 cannot inline a different function for each field. */
export type Element = {
  readonly form: 'number' | 'alternative' | 'address4' | 'address6' | 'ntp' | 'part' | 'float';
  readonly place: number;
  readonly scale: number;
};

/** Exporters may shorten any number (RFC 7011, 6.2). */
export const unsigned = (view: DataView, at: number, length: number): number => {
  if (length === 4) return view.getUint32(at, false);
  if (length === 2) return view.getUint16(at, false);
  let value = 0;
  for (let i = 0; i < length; i++) value = value * 256 + view.getUint8(at + i);
  return value;
};

const number = (place: number, scale = 1): Element => ({ form: 'number', place, scale });
const float = (place: number): Element => ({ form: 'float', place, scale: 1 });
const ntp = (place: number): Element => ({ form: 'ntp', place, scale: 1 });
const address4 = (place: number): Element => ({ form: 'address4', place, scale: 1 });
const address6 = (place: number): Element => ({ form: 'address6', place, scale: 1 });
/** One of several fields for the same thing, such as the ports of TCP and of UDP: those that do not apply are 0. */
const alternative = (place: number): Element => ({ form: 'alternative', place, scale: 1 });
/** An ICMP type or code that is sent as a separate field. */
const icmpPart = (scale: number): Element => ({ form: 'part', place: N.icmp, scale });

const NTP_EPOCH_S = 2_208_988_800;

/** Seconds since 1900 and a fraction of 2^32 (RFC 7011, 6.1.9). pmacct writes seconds since 1970 and microseconds, in 8 bytes each. */
const ntpUs = (view: DataView, at: number, length: 8 | 16): number => {
  if (length === 16) return unsigned(view, at, 8) * 1e6 + unsigned(view, at + 8, 8);
  // The seconds wrap around in 2036. Counted from 1970, they last until 2106, as the export time does.
  const seconds = (view.getUint32(at, false) - NTP_EPOCH_S) >>> 0;
  return (seconds + view.getUint32(at + 4, false) / 2 ** 32) * 1e6;
};

const putAddress6 = (
  { numbers, addresses }: Cells,
  place: number,
  view: DataView,
  at: number,
): void => {
  const from = place === N.source6 ? 0 : 16;
  let bits = 0;
  for (let i = 0; i < 16; i++) {
    addresses[from + i] = view.getUint8(at + i);
    bits |= addresses[from + i]!;
  }
  numbers[place] = bits;
};

/** Reads a field into the cells, unless its length is impossible. */
export const putElement = (
  cells: Cells,
  { form, place, scale }: Element,
  view: DataView,
  at: number,
  length: number,
): void => {
  const { numbers } = cells;
  switch (form) {
    case 'number':
      if (length >= 1 && length <= 8) numbers[place] = unsigned(view, at, length) * scale;
      return;
    case 'alternative':
      if (length >= 1 && length <= 8) numbers[place] ||= unsigned(view, at, length);
      return;
    case 'address4':
      if (length === 4) numbers[place] = view.getUint32(at, false);
      return;
    case 'address6':
      if (length === 16) putAddress6(cells, place, view, at);
      return;
    case 'ntp':
      if (length === 8 || length === 16) numbers[place] = ntpUs(view, at, length);
      return;
    case 'part':
      if (length === 1) numbers[place]! |= view.getUint8(at) * scale;
      return;
    case 'float':
      if (length === 8) numbers[place] = view.getFloat64(at, false);
      if (length === 4) numbers[place] = view.getFloat32(at, false);
      return;
    default:
      unreachable(form);
  }
};

const ELEMENTS: ReadonlyMap<number, Element> = new Map([
  [1, number(N.bytes)],
  [2, number(N.packets)],
  [4, number(N.protocol)],
  [6, number(N.flags)],
  [7, alternative(N.sourcePort)],
  [8, address4(N.source4)],
  [10, number(N.ingress)],
  [11, alternative(N.destinationPort)],
  [12, address4(N.destination4)],
  [14, number(N.egress)],
  [21, number(N.lastUptime)],
  [22, number(N.firstUptime)],
  [23, number(N.otherBytes)],
  [24, number(N.otherPackets)],
  [27, address6(N.source6)],
  [28, address6(N.destination6)],
  [32, alternative(N.icmp)],
  [34, alternative(N.samplingRate)],
  [48, alternative(N.sampler)],
  [50, alternative(N.samplingRate)],
  [85, number(N.totalBytes)],
  [86, number(N.totalPackets)],
  [139, alternative(N.icmp)],
  [150, number(N.firstUs, 1e6)],
  [151, number(N.lastUs, 1e6)],
  [152, number(N.firstUs, 1e3)],
  [153, number(N.lastUs, 1e3)],
  [154, ntp(N.firstUs)],
  [155, ntp(N.lastUs)],
  [156, ntp(N.firstUs)],
  [157, ntp(N.lastUs)],
  [158, number(N.firstAgoUs)],
  [159, number(N.lastAgoUs)],
  [160, number(N.bootUs, 1e3)],
  [161, number(N.durationUs, 1e3)],
  [162, number(N.durationUs)],
  [176, icmpPart(256)],
  [177, icmpPart(1)],
  [178, icmpPart(256)],
  [179, icmpPart(1)],
  [180, alternative(N.sourcePort)],
  [181, alternative(N.destinationPort)],
  [182, alternative(N.sourcePort)],
  [183, alternative(N.destinationPort)],
  [226, number(N.translatedAddress)],
  [228, number(N.translatedPort)],
  [231, number(N.payloadBytes)],
  [232, number(N.backPayloadBytes)],
  [233, number(N.event)],
  [239, number(N.direction)],
  [298, number(N.packets)],
  [299, number(N.backPackets)],
  [302, alternative(N.sampler)],
  [305, number(N.samplingInterval)],
  [306, number(N.samplingSpace)],
  [309, number(N.samplingSize)],
  [310, number(N.samplingPopulation)],
  [311, float(N.samplingProbability)],
  [323, number(N.eventUs, 1e3)],
]);

/** The enterprise number of the elements for the reverse direction (RFC 5103). */
const REVERSE = 29_305;
const REVERSED: ReadonlyMap<number, Element> = new Map([
  [1, number(N.backBytes)],
  [2, number(N.backPackets)],
  [6, number(N.backFlags)],
  [32, alternative(N.backIcmp)],
  [85, number(N.backTotalBytes)],
  [86, number(N.backTotalPackets)],
  [139, alternative(N.backIcmp)],
]);

/** Returns how to read a field, or undefined if the field is not needed. `enterprise` 0 is IANA. */
export const elementOf = (id: number, enterprise: number): Element | undefined => {
  if (enterprise === 0) return ELEMENTS.get(id);
  return enterprise === REVERSE ? REVERSED.get(id) : undefined;
};
