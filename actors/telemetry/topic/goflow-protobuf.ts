/** Decodes GoFlow2's binary format, the `FlowMessage` of its flow.proto, to the fields that its JSON has. */
import protobuf from 'protobufjs/minimal.js';
import type { Fields } from '../logs/format.ts';
import { FLOW_TYPES } from './goflow.ts';

const NAMES: ReadonlyMap<number, string> = new Map([
  [1, 'type'],
  [3, 'sampling_rate'],
  [6, 'src_addr'],
  [7, 'dst_addr'],
  [9, 'bytes'],
  [10, 'packets'],
  [11, 'sampler_address'],
  [20, 'proto'],
  [21, 'src_port'],
  [22, 'dst_port'],
  [26, 'tcp_flags'],
  [31, 'icmp_type'],
  [32, 'icmp_code'],
  [110, 'time_received_ns'],
  [111, 'time_flow_start_ns'],
  [112, 'time_flow_end_ns'],
]);

/** A protobuf omits fields that are 0. The time of receipt has no default, because its absence identifies version 1. */
const DEFAULTS: Fields = {
  ...Object.fromEntries([...NAMES.values()].map((name) => [name, 0])),
  time_received_ns: undefined,
};

const [VARINT, DELIMITED] = [0, 2];
/** The tag of `type`, with which each message begins. JSON never has this byte. */
const TYPE_TAG = 0x08;

/** Returns the offset of the message behind its length, which version 1 omits, or undefined if the value is no such message. */
const startOf = (value: Uint8Array): number | undefined => {
  const [first = 0, second = 0] = [value[0], value[1]];
  if (first === TYPE_TAG) return 0;
  const [at, length] = first < 0x80 ? [1, first] : [2, (first & 0x7f) | (second << 7)];
  return value[at] === TYPE_TAG && at + length === value.length ? at : undefined;
};

/** Returns undefined if the value is no whole `FlowMessage`. Addresses are views of the value. */
export const flowMessageIn = (value: Uint8Array): Fields | undefined => {
  const start = startOf(value);
  if (start === undefined) return undefined;
  const reader = protobuf.Reader.create(value).skip(start);
  const fields = { ...DEFAULTS };
  try {
    while (reader.pos < reader.len) {
      const tag = reader.uint32();
      const [name, wireType] = [NAMES.get(tag >>> 3), tag & 7];
      if (name !== undefined && wireType === DELIMITED) fields[name] = reader.bytes();
      else if (name !== undefined && wireType === VARINT)
        fields[name] = protobuf.util.LongBits.from(reader.uint64()).toNumber(true);
      else reader.skipType(wireType);
    }
  } catch {
    return undefined; // It is cut off or damaged, which the caller reports.
  }
  fields.type = FLOW_TYPES[Number(fields.type) - 1];
  return fields.type === undefined ? undefined : fields;
};
