/**
 * Simulates Zeek's logs with default timeouts, following its manual: conn.log when a connection
 * ends or expires, dns.log and http.log at each response. Debian does not package Zeek itself.
 */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { formatIp } from '#proto/ip.ts';
import { loggedOf, type WebExchange, webExchangesIn } from './http.ts';
import {
  type Address,
  connectionKey,
  endOf,
  ICMP,
  ICMP6,
  ipBytesOf,
  type LabPacket,
  TCP,
  UDP,
} from './packet.ts';

const { syn, ack, fin, rst } = TCP_FLAG;

/** `tcp_attempt_delay` and `tcp_close_delay`; `udp_inactivity_timeout`; `tcp_inactivity_timeout`. */
const ENDED_US = 5e6;
const SILENT_US = 60e6;
const SILENT_TCP_US = 300e6;

/** Where the first packet comes from such a port, Zeek takes its sender for the server. */
const SERVER_PORTS: ReadonlySet<number> = new Set([21, 22, 25, 53, 80, 123, 161, 443, 445, 3389]);
const ECHOES: ReadonlyMap<number, number> = new Map([
  [0, 8],
  [129, 128],
]);
const PROTOCOLS: { readonly [protocol: number]: string } = {
  [TCP]: 'tcp',
  [UDP]: 'udp',
  [ICMP]: 'icmp',
  [ICMP6]: 'icmp',
};

type Side = {
  readonly address: Address;
  readonly port: number;
  packets: number;
  ipBytes: number;
  bytes: number;
  flags: number;
};
type Connection = {
  readonly protocol: number;
  readonly orig: Side;
  readonly resp: Side;
  readonly firstUs: number;
  lastUs: number;
  history: string;
  service?: 'ssh';
};

const expiryOf = ({ protocol, orig, resp, firstUs, lastUs }: Connection): number => {
  if (protocol !== TCP) return lastUs + SILENT_US;
  const flags = orig.flags | resp.flags;
  const isOneSided = orig.packets === 0 || resp.packets === 0;
  const isClosed =
    (flags & rst) !== 0 || ((isOneSided ? flags : orig.flags & resp.flags) & fin) > 0;
  if (isClosed) return lastUs + ENDED_US;
  return isOneSided && (flags & syn) !== 0 ? firstUs + ENDED_US : lastUs + SILENT_TCP_US;
};

/** For ICMP, the type and code serve as ports. An echo reply gets its request's ports, reversed. */
const portsOf = (packet: LabPacket): readonly [number, number] => {
  const { protocol, fromPort = 0, toPort = 0, icmpType = 8, icmpCode = 0 } = packet;
  if (protocol !== ICMP && protocol !== ICMP6) return [fromPort, toPort];
  const asked = ECHOES.get(icmpType);
  return asked === undefined ? [icmpType, icmpCode] : [0, asked];
};

const isFromServer = ({ protocol, flags = 0, fromPort = 0, toPort = 0 }: LabPacket): boolean => {
  if (protocol === TCP && (flags & syn) !== 0) return (flags & ack) !== 0;
  return SERVER_PORTS.has(fromPort) && !SERVER_PORTS.has(toPort);
};

const begunBy = (packet: LabPacket): Connection => {
  const { from, to, protocol, timeUs } = packet;
  const [fromPort, toPort] = portsOf(packet);
  const nothing = { packets: 0, ipBytes: 0, bytes: 0, flags: 0 };
  const sender = { address: from, port: fromPort, ...nothing };
  const receiver = { address: to, port: toPort, ...nothing };
  const begin = { protocol, firstUs: timeUs, lastUs: timeUs };
  return isFromServer(packet)
    ? { ...begin, orig: receiver, resp: sender, history: '^' }
    : { ...begin, orig: sender, resp: receiver, history: '' };
};

const lettersOf = ({ protocol, flags = 0, payload = 0 }: LabPacket): string => {
  if (protocol !== TCP) return protocol === UDP ? 'd' : '';
  const controls = [syn, fin, rst].filter((flag) => (flags & flag) !== 0);
  const data = payload > 0 ? 'd' : '';
  if (controls.length > 1) return `${(flags & syn) === 0 ? 'i' : 'q'}${data}`;
  if (controls[0] === syn) return `${(flags & ack) === 0 ? 's' : 'h'}${data}`;
  if (controls[0] !== undefined) return `${controls[0] === fin ? 'f' : 'r'}${data}`;
  return data || 'a';
};

const add = (connection: Connection, packet: LabPacket): void => {
  const { orig, resp } = connection;
  const isOrig = Buffer.compare(packet.from, orig.address) === 0;
  const side = isOrig ? orig : resp;
  side.packets += 1;
  side.ipBytes += ipBytesOf(packet);
  side.bytes += packet.payload ?? 0;
  side.flags |= packet.flags ?? 0;
  connection.lastUs = packet.timeUs;
  if (packet.text?.startsWith('SSH-') === true) connection.service = 'ssh';
  for (const letter of isOrig ? lettersOf(packet).toUpperCase() : lettersOf(packet)) {
    if (!connection.history.includes(letter)) connection.history += letter;
  }
};

const idOf = ({ orig, resp, protocol }: Connection): object => ({
  ...{ 'id.orig_h': formatIp(orig.address), 'id.orig_p': orig.port },
  ...{ 'id.resp_h': formatIp(resp.address), 'id.resp_p': resp.port },
  proto: PROTOCOLS[protocol] ?? 'unknown_transport',
});

const lineOf = (connection: Connection): object => {
  const { orig, resp, firstUs, lastUs, history, protocol, service } = connection;
  const duration = (lastUs - firstUs) / 1e6;
  return {
    ...{ ts: firstUs / 1e6, ...idOf(connection), ip_proto: protocol, service },
    ...(duration > 0 && { duration, orig_bytes: orig.bytes, resp_bytes: resp.bytes }),
    ...(history !== '' && { history }),
    ...{ orig_pkts: orig.packets, orig_ip_bytes: orig.ipBytes },
    ...{ resp_pkts: resp.packets, resp_ip_bytes: resp.ipBytes },
  };
};

const DNS_HEADER_BYTES = 12;

/** Parses a DNS response into the fields of dns.log. Returns undefined for other packets. */
export const questionIn = ({ protocol, fromPort, text = '' }: LabPacket) => {
  if (protocol !== UDP || fromPort !== 53 || text.length <= DNS_HEADER_BYTES) return undefined;
  const labels: string[] = [];
  let at = DNS_HEADER_BYTES;
  for (; text.charCodeAt(at) > 0; at += 1 + text.charCodeAt(at)) {
    labels.push(text.slice(at + 1, at + 1 + text.charCodeAt(at)));
  }
  return {
    query: labels.join('.'),
    qtype: text.charCodeAt(at + 1) * 256 + text.charCodeAt(at + 2),
    rcode: text.charCodeAt(3) & 0x0f,
  };
};

const keyOf = (packet: LabPacket): string => {
  const [fromPort, toPort] = portsOf(packet);
  return connectionKey(packet.protocol, endOf(packet.from, fromPort), endOf(packet.to, toPort));
};

const requestOf = (exchange: WebExchange): object => {
  const { method, target, host, agent, forwardedFor, status, type, answerBytes } =
    loggedOf(exchange);
  const { first } = exchange.request;
  return {
    ...{ ts: first.timeUs / 1e6, 'id.orig_h': formatIp(first.from), 'id.orig_p': first.fromPort },
    ...{ 'id.resp_h': formatIp(first.to), 'id.resp_p': first.toPort },
    ...{ method, host, uri: target, user_agent: agent, status_code: status },
    ...{ request_body_len: 0, response_body_len: answerBytes, resp_mime_types: type && [type] },
    proxied: forwardedFor && [`X-FORWARDED-FOR -> ${forwardedFor}`],
  };
};

export const jsonLines = (lines: readonly object[]): string =>
  lines.map((line) => `${JSON.stringify(line)}\n`).join('');

const cellOf = (value: unknown): string =>
  typeof value === 'boolean' ? 'FT'[Number(value)]! : String(value ?? '-');

/** Formats records that all have the same fields as the tab-separated Zeek log `log`. */
export const zeekColumns = (log: string, lines: readonly object[]): string =>
  ['#separator \\x09', `#path\t${log}`, `#fields\t${Object.keys(lines[0] ?? {}).join('\t')}`]
    .concat(
      lines.map((line) => Object.values(line).map(cellOf).join('\t')),
      '',
    )
    .join('\n');

/** Returns the logs by file name. Zeek reassembles datagrams, so later fragments are skipped. */
export const zeekLogsOf = (packets: readonly LabPacket[]): { readonly [file: string]: string } => {
  const open = new Map<string, Connection>();
  const connections: Connection[] = [];
  const answers: object[] = [];
  const ordered = packets.toSorted((a, b) => a.timeUs - b.timeUs);
  for (const packet of ordered) {
    if ((packet.fragmentAt ?? 0) > 0) continue;
    const key = keyOf(packet);
    let connection = open.get(key);
    if (connection === undefined || packet.timeUs >= expiryOf(connection)) {
      connection = begunBy(packet);
      open.set(key, connection);
      connections.push(connection);
    }
    add(connection, packet);
    const question = questionIn(packet);
    if (question === undefined) continue;
    answers.push({ ts: packet.timeUs / 1e6, ...idOf(connection), trans_id: 1, ...question });
  }
  const told = connections.toSorted((a, b) => expiryOf(a) - expiryOf(b));
  return {
    'conn.log': jsonLines(told.map(lineOf)),
    'dns.log': jsonLines(answers),
    'http.log': jsonLines(webExchangesIn(ordered).map(requestOf)),
  };
};
