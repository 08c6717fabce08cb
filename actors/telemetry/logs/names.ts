/** DNS queries from logs. Each is rebuilt as its packet, so that the name is parsed in the same way as in captures. */
import { PACKET, QUESTION } from '#proto/flow-batch.ts';
import { DNS_PORT, putQuestion } from '../capture/question.ts';
import { type Question, recordOf } from '../exporters/record.ts';
import {
  addressesOf,
  type Endpoint,
  numberOf,
  protocolOf,
  quoted,
  type Told,
  timeFault,
  unescaped,
} from './format.ts';

export type Asked = {
  /** A log may name the server first, as the sender of the answer. */
  readonly ends: readonly [Endpoint, Endpoint];
  readonly protocol: unknown;
  /** The original timestamp, for error messages. */
  readonly time: unknown;
  readonly firstUs: number;
  readonly lastUs: number;
  readonly name: unknown;
  /** The record type as a number, or as the name that Suricata writes. */
  readonly type: unknown;
  readonly isLost: boolean;
};

/** The usual record types by name (see `putQuestion`). All others count as unusual, so their numbers do not matter. */
const TYPES: ReadonlyMap<unknown, number> = new Map([
  ...([
    ['A', 1],
    ['NS', 2],
    ['CNAME', 5],
    ['SOA', 6],
    ['PTR', 12],
    ['MX', 15],
  ] as const),
  ...([
    ['AAAA', 28],
    ['SRV', 33],
    ['DS', 43],
    ['SVCB', 64],
    ['HTTPS', 65],
  ] as const),
]);
const RESERVED = 0;

const HEADER_BYTES = 12;
const LABEL_BYTES_MAX = 63;
/** A name has up to 255 bytes (RFC 1035, 2.3.4), including the label's length byte and the terminating zero. */
const NAME_END_MAX = HEADER_BYTES + 253;
/** Headers of IPv4 and UDP. */
const DATAGRAM_BYTES = 28;
const ANSWER = 0x8000;
const NO_SUCH_NAME = 3;

const message = Buffer.alloc(512);
const view = new DataView(message.buffer, message.byteOffset, message.length);
const packet = new DataView(new ArrayBuffer(PACKET.size));

/** Writes the question into `message`. Returns the message length, or undefined if the name is invalid. */
const write = (name: string, type: unknown, isLost: boolean): number | undefined => {
  const labels = name.replace(/\.$/, '').split('.').map(unescaped);
  message.fill(0, 0, HEADER_BYTES);
  view.setUint16(2, isLost ? ANSWER | NO_SUCH_NAME : ANSWER);
  view.setUint16(4, 1);
  let at = HEADER_BYTES;
  for (const label of labels) {
    const { length } = label;
    if (length === 0 || length > LABEL_BYTES_MAX || at + length > NAME_END_MAX) return undefined;
    message[at] = length;
    message.write(label, at + 1, 'latin1');
    at += 1 + length;
  }
  message[at] = 0;
  at += 1;
  const number = numberOf(type);
  // If the log gives no type, the message ends before that field.
  if (type === undefined) return at;
  view.setUint16(at, Number.isNaN(number) ? (TYPES.get(type) ?? RESERVED) : number);
  return at + 4;
};

const { offset: P } = PACKET;

/** Returns undefined for names without a registered domain: local names and reverse lookups. */
const questionIn = (bytes: number): Question | undefined => {
  packet.setUint16(P.question, 0, true);
  putQuestion(view, 0, bytes, packet, 0);
  const bits = packet.getUint16(P.question, true);
  if (bits === 0) return undefined;
  return {
    domainHead: packet.getUint32(P.domainHead, true),
    domainTail: packet.getUint32(P.domainTail, true),
    nameHash: packet.getUint32(P.nameHash, true),
    nameBytes: packet.getUint8(P.nameBytes),
    isUnusual: (bits & QUESTION.unusual) !== 0,
    isLost: (bits & QUESTION.noSuchName) !== 0,
  };
};

/** Returns `other` if the query is not about a domain, or was not sent to port 53, as with mDNS. */
export const questionOf = (asked: Asked): Told => {
  const { name, type, isLost, firstUs, lastUs, time } = asked;
  const [client, server] =
    numberOf(asked.ends[1].port) === DNS_PORT ? asked.ends : [asked.ends[1], asked.ends[0]];
  if (numberOf(server.port) !== DNS_PORT) return 'other';
  // The root.
  if (name === undefined || name === '' || name === '.') return 'other';
  const bytes = typeof name === 'string' ? write(name, type, isLost) : undefined;
  if (bytes === undefined)
    return { fault: `it asks for ${quoted(name)}, which is not a valid name` };
  const question = questionIn(bytes);
  if (question === undefined) return 'other';
  const protocol = protocolOf(asked.protocol, client.address);
  const addresses = addressesOf(client.address, server.address);
  if ('fault' in addresses) return addresses;
  const way = { packets: 1, bytes: DATAGRAM_BYTES + bytes, flags: undefined };
  const record = recordOf(
    {
      ...{ addresses, protocol, firstUs, lastUs, question, icmp: Number.NaN },
      sourcePort: numberOf(client.port),
      destinationPort: DNS_PORT,
      ...{ isTimeUnknown: false, isLogged: true, sampling: 1, forward: way, backward: way },
    },
    lastUs,
  );
  return record ?? timeFault(time);
};
