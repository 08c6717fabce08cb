/** The lab's packet type, and its encoding as Ethernet frames in a pcap file. */

export type Address = Uint8Array;

export type LabPacket = {
  readonly timeUs: number;
  readonly from: Address;
  readonly to: Address;
  readonly protocol: number;
  readonly fromPort?: number;
  readonly toPort?: number;
  /** Bits of TCP_FLAG. */
  readonly flags?: number;
  readonly sequence?: number;
  readonly acknowledgement?: number;
  readonly window?: number;
  /** The length of the TCP options, a multiple of 4. They are written as zeros. */
  readonly optionBytes?: number;
  /** The number of bytes after the transport header. */
  readonly payload?: number;
  /** The start of the payload. The rest is zeros. */
  readonly text?: string | undefined;
  readonly icmpType?: number;
  readonly icmpCode?: number;
  readonly ttl?: number;
  /** The fragment offset in bytes. Fragments after the first have no transport header. */
  readonly fragmentAt?: number;
  readonly moreFragments?: boolean;
  /**
   * Written as the IP ID and the TCP or UDP checksum, to distinguish otherwise identical packets.
   * The default is 0, as in floods.
   */
  readonly serial?: number;
};

export const TCP = 6;
export const UDP = 17;
export const SCTP = 132;
export const ICMP = 1;
export const ICMP6 = 58;
/** Values of `protocol` for ARP: `from` requests the MAC address of `to`, or gives its own. */
export const ARP = { question: -1, answer: -2 } as const;
const ARP_BYTES = 28;

export const isArp = ({ protocol }: LabPacket): boolean => protocol < 0;

/** The snap length covers all headers and the start of the payload. `text` is never cut off. */
const SNAP_BYTES = 160;
const HEADERS_BYTES = 80;
const FRAME_BYTES = 600;
const WHOLE_FRAME_BYTES = 1 << 17;
const ETHERNET_BYTES = 14;
export const RECORD_BYTES = 16;
export const FILE_HEADER_BYTES = 24;
const MAGIC = 0xa1b2c3d4;

const isV4 = (address: Address): boolean => address[10] === 0xff && address[0] === 0;

/** A string key that is unique to an address and port. */
export const endOf = (address: Address, port = 0): string => {
  const two = (at: number): number => (address[at]! << 8) | address[at + 1]!;
  return String.fromCharCode(
    two(0),
    two(2),
    two(4),
    two(6),
    two(8),
    two(10),
    two(12),
    two(14),
    port,
  );
};

/** A key that is the same for both directions of a connection. */
export const connectionKey = (protocol: number, one: string, other: string): string =>
  one < other ? `${protocol}${one}${other}` : `${protocol}${other}${one}`;

const isIcmp = (protocol: number): boolean => protocol === ICMP || protocol === ICMP6;

const upperBytes = (packet: LabPacket): number => {
  const { protocol, fragmentAt = 0, payload = 0, optionBytes = 0 } = packet;
  if (fragmentAt > 0) return payload;
  if (protocol === TCP) return 20 + optionBytes + payload;
  if (protocol === SCTP) return 4 + payload;
  return protocol === UDP || isIcmp(protocol) ? 8 + payload : payload;
};

export const ipBytesOf = (packet: LabPacket): number =>
  isArp(packet) ? ARP_BYTES : (isV4(packet.from) ? 20 : 40) + upperBytes(packet);

const writeUpper = (view: DataView, at: number, packet: LabPacket): number => {
  const { protocol, payload = 0, optionBytes = 0 } = packet;
  if ((packet.fragmentAt ?? 0) > 0) return at;
  if (isIcmp(protocol)) {
    view.setUint8(at, packet.icmpType ?? 8);
    view.setUint8(at + 1, packet.icmpCode ?? 0);
    return at + 8;
  }
  if (protocol !== TCP && protocol !== UDP && protocol !== SCTP) return at;
  view.setUint16(at, packet.fromPort ?? 0);
  view.setUint16(at + 2, packet.toPort ?? 0);
  if (protocol === SCTP) return at + 4;
  if (protocol === UDP) {
    view.setUint16(at + 4, 8 + payload);
    view.setUint16(at + 6, packet.serial ?? 0);
    return at + 8;
  }
  view.setUint32(at + 4, packet.sequence ?? 0);
  view.setUint32(at + 8, packet.acknowledgement ?? 0);
  view.setUint8(at + 12, (20 + optionBytes) << 2);
  view.setUint8(at + 13, packet.flags ?? 0);
  view.setUint16(at + 14, packet.window ?? 64_240);
  view.setUint16(at + 16, packet.serial ?? 0);
  return at + 20 + optionBytes;
};

/**
 * Writes the last `size` bytes of an address. A subarray of such a small array would make V8 move
 * it off the heap, which is slower than this loop.
 */
const writeAddress = (view: DataView, at: number, address: Address, size: number): void => {
  for (let i = 0; i < size; i += 1) view.setUint8(at + i, address[address.length - size + i]!);
};

const writeIp = (view: DataView, at: number, packet: LabPacket, upper: number): number => {
  const { from, to, protocol, ttl = 64, fragmentAt = 0, moreFragments = false } = packet;
  if (!isV4(from)) {
    view.setUint32(at, 0x6000_0000);
    view.setUint16(at + 4, upper);
    view.setUint8(at + 6, protocol);
    view.setUint8(at + 7, ttl);
    writeAddress(view, at + 8, from, 16);
    writeAddress(view, at + 24, to, 16);
    return at + 40;
  }
  view.setUint8(at, 0x45);
  view.setUint16(at + 2, 20 + upper);
  view.setUint16(at + 4, packet.serial ?? 0);
  view.setUint16(at + 6, (fragmentAt >> 3) | (moreFragments ? 0x2000 : 0));
  view.setUint8(at + 8, ttl);
  view.setUint8(at + 9, protocol);
  writeAddress(view, at + 12, from, 4);
  writeAddress(view, at + 16, to, 4);
  return at + 20;
};

const writeText = (view: DataView, at: number, end: number, text: string): void => {
  for (let i = 0; i < text.length && at + i < end; i += 1) {
    view.setUint8(at + i, text.charCodeAt(i) & 0xff);
  }
};

const writeArp = (frame: DataView, { from, to, protocol }: LabPacket): void => {
  const bytes = new Uint8Array(frame.buffer);
  bytes.set([8, 6, 0, 1, 8, 0, 6, 4, 0, protocol === ARP.question ? 1 : 2], 12);
  writeAddress(frame, ETHERNET_BYTES + 14, from, 4);
  writeAddress(frame, ETHERNET_BYTES + 24, to, 4);
};

const writeDatagram = (frame: DataView, packet: LabPacket, kept: number): void => {
  frame.setUint16(12, isV4(packet.from) ? 0x0800 : 0x86dd);
  const upperAt = writeIp(frame, ETHERNET_BYTES, packet, upperBytes(packet));
  writeText(frame, writeUpper(frame, upperAt, packet), kept, packet.text ?? '');
};

/** Builds an Ethernet pcap file, sorted by time, with `snapBytes` as the snap length. */
export const captureOf = (
  packets: readonly LabPacket[],
  snapBytes = SNAP_BYTES,
): Uint8Array<ArrayBuffer> => {
  const ordered = packets.toSorted((a, b) => a.timeUs - b.timeUs);
  const lengthOf = (packet: LabPacket): number => ETHERNET_BYTES + ipBytesOf(packet);
  const keptOf = (packet: LabPacket): number =>
    Math.min(
      lengthOf(packet),
      Math.max(snapBytes, HEADERS_BYTES + (packet.optionBytes ?? 0) + (packet.text?.length ?? 0)),
    );
  const size = ordered.reduce(
    (sum, packet) => sum + RECORD_BYTES + keptOf(packet),
    FILE_HEADER_BYTES,
  );
  const file = new Uint8Array(size);
  // Frames are built in a scratch buffer, as more may be written than the file keeps.
  const room = new Uint8Array(snapBytes > FRAME_BYTES ? WHOLE_FRAME_BYTES : FRAME_BYTES);
  const frame = new DataView(room.buffer);
  const view = new DataView(file.buffer);
  view.setUint32(0, MAGIC);
  view.setUint16(4, 2);
  view.setUint16(6, 4);
  view.setUint32(16, room.length);
  view.setUint32(20, 1);
  let at = FILE_HEADER_BYTES;
  for (const packet of ordered) {
    const length = lengthOf(packet);
    const kept = keptOf(packet);
    room.fill(0, 0, Math.max(kept, FRAME_BYTES));
    if (isArp(packet)) writeArp(frame, packet);
    else writeDatagram(frame, packet, kept);
    view.setUint32(at, Math.floor(packet.timeUs / 1e6));
    view.setUint32(at + 4, Math.floor(packet.timeUs % 1e6));
    view.setUint32(at + 8, kept);
    view.setUint32(at + 12, length);
    file.set(room.subarray(0, kept), at + RECORD_BYTES);
    at += RECORD_BYTES + kept;
  }
  return file;
};
