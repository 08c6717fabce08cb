/** Builds flow export packets byte by byte (RFC 3954, RFC 7011), without the product's code. */

export type Value = number | string | Uint8Array;
/** An information element: its ID, length in bytes (65535 for variable) and enterprise number. */
export type Field = readonly [id: number, length: number, enterprise?: number];

const VARIABLE = 0xffff;

export const number = (value: number, length: number): Uint8Array => {
  const bytes = new Uint8Array(length);
  let rest = value;
  for (let i = length - 1; i >= 0; i--) {
    bytes[i] = rest % 256;
    rest = Math.floor(rest / 256);
  }
  return bytes;
};

export const joined = (...parts: readonly Uint8Array[]): Uint8Array =>
  new Uint8Array(Buffer.concat(parts));

const u16 = (...values: readonly number[]): Uint8Array =>
  joined(...values.map((value) => number(value, 2)));
const u32 = (...values: readonly number[]): Uint8Array =>
  joined(...values.map((value) => number(value, 4)));

/** Encodes a dotted IPv4 address, a number or raw bytes as the value of a field. */
const bytesOf = (value: Value, [, length]: Field): Uint8Array => {
  const bytes =
    typeof value === 'number'
      ? number(value, length === VARIABLE ? 4 : length)
      : typeof value === 'string'
        ? Uint8Array.from(value.split('.').map(Number))
        : value;
  if (length !== VARIABLE) return bytes;
  const head =
    bytes.length < 255 ? number(bytes.length, 1) : joined(number(255, 1), u16(bytes.length));
  return joined(head, bytes);
};

const fieldOf = ([id, length, enterprise]: Field): Uint8Array =>
  enterprise === undefined ? u16(id, length) : joined(u16(id | 0x8000, length), u32(enterprise));

/** A set, padded to a multiple of four bytes as both RFCs recommend. */
export const set = (id: number, ...parts: readonly Uint8Array[]): Uint8Array => {
  const content = joined(...parts);
  const padding = new Uint8Array((4 - (content.length % 4)) % 4);
  return joined(u16(id, 4 + content.length + padding.length), content, padding);
};

export const template = (id: number, fields: readonly Field[]): Uint8Array =>
  joined(u16(id, fields.length), ...fields.map(fieldOf));

export const data = (
  id: number,
  fields: readonly Field[],
  ...records: readonly (readonly Value[])[]
): Uint8Array =>
  set(id, ...records.map((row) => joined(...fields.map((field, i) => bytesOf(row[i]!, field)))));

/** An options template (RFC 3954, 6.1). Its header has the scope and option lengths in bytes. */
export const options9 = (
  id: number,
  scopes: readonly Field[],
  fields: readonly Field[],
): Uint8Array =>
  set(1, u16(id, scopes.length * 4, fields.length * 4), ...[...scopes, ...fields].map(fieldOf));

/** An options template (RFC 7011, 3.4.2.2). Its header has the total and scope field counts. */
export const optionsIpfix = (
  id: number,
  scopes: readonly Field[],
  fields: readonly Field[],
): Uint8Array =>
  set(
    3,
    u16(id, scopes.length + fields.length, scopes.length),
    ...[...scopes, ...fields].map(fieldOf),
  );

export type Head = {
  /** Unix time of the packet, s. */
  readonly seconds: number;
  readonly uptimeMs?: number;
  readonly sequence?: number;
  readonly domain?: number;
};

export const packet9 = (
  { seconds, uptimeMs = 0, sequence = 0, domain = 0 }: Head,
  ...sets: readonly Uint8Array[]
): Uint8Array => joined(u16(9, sets.length), u32(uptimeMs, seconds, sequence, domain), ...sets);

export const packetIpfix = (
  { seconds, sequence = 0, domain = 0 }: Head,
  ...sets: readonly Uint8Array[]
): Uint8Array => {
  const content = joined(...sets);
  return joined(u16(10, 16 + content.length), u32(seconds, sequence, domain), content);
};

export type Flow5 = {
  readonly from: string;
  readonly to: string;
  readonly ports: readonly [number, number];
  readonly packets: number;
  readonly bytes: number;
  /** Uptime at the first and last packet, ms. */
  readonly uptimes: readonly [number, number];
  readonly flags?: number;
  readonly protocol?: number;
};

/** A NetFlow v5 packet. The sampling rate is 1 in `sampling`; 0 means unsampled. */
export const packet5 = (
  { seconds, uptimeMs = 0, sequence = 0 }: Head,
  flows: readonly Flow5[],
  sampling = 0,
): Uint8Array => {
  const records = flows.map(({ from, to, ports, packets, bytes, uptimes, flags, protocol }) =>
    joined(
      bytesOf(from, [0, 4]),
      bytesOf(to, [0, 4]),
      u32(0, 0, packets, bytes, ...uptimes),
      u16(...ports),
      Uint8Array.from([0, flags ?? 0, protocol ?? 6, 0]),
      u32(0, 0),
    ),
  );
  const interval = sampling === 0 ? 0 : 0x4000 | sampling;
  return joined(
    u16(5, flows.length),
    u32(uptimeMs, seconds, 0, sequence),
    u16(0, interval),
    ...records,
  );
};

/** An sFlow structure: its format, its length, and its content padded to four-byte words. */
export const block = (format: number, ...parts: readonly Uint8Array[]): Uint8Array => {
  const content = joined(...parts);
  const padding = new Uint8Array((4 - (content.length % 4)) % 4);
  return joined(u32(format, content.length + padding.length), content, padding);
};

/** An sFlow sample of 1 in `rate` packets, with the first `kept` bytes of the Ethernet frame. */
export const frameSample = (
  rate: number,
  frame: Uint8Array,
  { isExpanded = false, kept = 128 } = {},
): Uint8Array => {
  const header = frame.slice(0, kept);
  const record = block(1, u32(1, frame.length + 4, 4, header.length), header);
  const head = isExpanded
    ? u32(1, 0, 3, rate, 0, 0, 0, 3, 0, 4, 1)
    : u32(1, 3, rate, 0, 0, 3, 4, 1);
  return block(isExpanded ? 3 : 1, head, record);
};

/** An sFlow datagram (sflow_version_5.txt) from an agent with an IPv4 address. */
export const packetSflow = (sequence: number, ...samples: readonly Uint8Array[]): Uint8Array =>
  joined(
    u32(5, 1),
    Uint8Array.of(192, 0, 2, 1),
    u32(0, sequence, 1_000, samples.length),
    ...samples,
  );
