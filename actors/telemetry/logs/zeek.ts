/**
 * Parses Zeek's conn.log, dns.log, ssl.log and http.log. Each line is one connection, query, handshake or request, as JSON or as
 * columns that `#` header lines describe (docs.zeek.org, main.zeek of base/protocols/conn, dns, ssl and http).
 */

import { TCP_FLAG } from '#proto/flow-batch.ts';
import { TCP } from '#proto/ip.ts';
import { textOfValue } from '#proto/text.ts';
import type { Way } from '../exporters/record.ts';
import {
  type End,
  type Endpoint,
  type Fields,
  flowOf,
  type LogFormat,
  microsecondsOf,
  numberOf,
  objectIn,
  type Told,
  unescaped,
} from './format.ts';
import { questionOf } from './names.ts';
import { type Greeting, tlsHandshakeOf } from './tls.ts';
import { webRequestOf } from './web-request.ts';

const NO_SUCH_NAME = 3;

/** The flags that each letter of `history` implies. Data and the response to a SYN always carry an ACK. */
const LETTERS: { readonly [letter: string]: number } = {
  s: TCP_FLAG.syn,
  q: TCP_FLAG.syn,
  h: TCP_FLAG.syn | TCP_FLAG.ack,
  a: TCP_FLAG.ack,
  d: TCP_FLAG.ack,
  f: TCP_FLAG.fin,
  r: TCP_FLAG.rst,
};
const FLAGS_TOLD = TCP_FLAG.syn | TCP_FLAG.ack | TCP_FLAG.fin | TCP_FLAG.rst;

/** The names of one side's fields. They are made once, because V8 has to hash and look up each new string that names a property. */
const sideOf = (name: 'orig' | 'resp') => {
  const flagsByLetter = new Uint8Array(128);
  for (const [letter, flags] of Object.entries(LETTERS)) {
    // The originator has capital letters.
    flagsByLetter[(name === 'orig' ? letter.toUpperCase() : letter).charCodeAt(0)] = flags;
  }
  return {
    flagsByLetter,
    address: `id.${name}_h`,
    port: `id.${name}_p`,
    packets: `${name}_pkts`,
    bytes: `${name}_ip_bytes`,
    payloadBytes: `${name}_bytes`,
  };
};
type Side = ReturnType<typeof sideOf>;
const ORIGINATOR = sideOf('orig');
const RESPONDER = sideOf('resp');

const flagsIn = (history: unknown, { flagsByLetter }: Side): number | undefined => {
  if (typeof history !== 'string') return undefined;
  let flags = 0;
  for (let at = 0; at < history.length; at += 1)
    flags |= flagsByLetter[history.charCodeAt(at)] ?? 0;
  return flags;
};

const wayOf = (fields: Fields, side: Side): Way => {
  const payloadBytes = numberOf(fields[side.payloadBytes]);
  const packets = numberOf(fields[side.packets]);
  const bytes = numberOf(fields[side.bytes]);
  const flags = flagsIn(fields.history, side);
  return Number.isNaN(payloadBytes)
    ? { packets, bytes, flags }
    : { packets, bytes, flags, payloadBytes };
};

const idOf = (fields: Fields, side: Side): Endpoint => ({
  address: fields[side.address],
  port: fields[side.port],
});

const endOf = (fields: Fields, side: Side): End => ({
  ...idOf(fields, side),
  sent: wayOf(fields, side),
});

const connectionOf = (fields: Fields): Told => {
  const firstUs = microsecondsOf(fields.ts);
  return flowOf({
    client: endOf(fields, ORIGINATOR),
    server: endOf(fields, RESPONDER),
    protocol: fields.ip_proto ?? fields.proto,
    // For ICMP, the port fields hold the type and the code.
    icmp: numberOf(fields['id.orig_p']) * 256 + numberOf(fields['id.resp_p']),
    time: fields.ts,
    firstUs,
    // Zeek leaves out a duration of zero.
    lastUs: firstUs + Math.round((numberOf(fields.duration) || 0) * 1e6),
    flagsTold: FLAGS_TOLD,
    services: fields.service,
  });
};

/** Unanswered queries are skipped, because they do not show whether the name exists. */
const nameOf = (fields: Fields): Told => {
  if (fields.rcode === undefined && fields.rcode_name === undefined) return 'other';
  const firstUs = microsecondsOf(fields.ts);
  return questionOf({
    ends: [idOf(fields, ORIGINATOR), idOf(fields, RESPONDER)],
    protocol: fields.proto,
    ...{ time: fields.ts, firstUs },
    lastUs: firstUs + Math.round((numberOf(fields.rtt) || 0) * 1e6),
    ...{ name: fields.query, type: fields.qtype ?? fields.qtype_name },
    isLost: numberOf(fields.rcode) === NO_SUCH_NAME || fields.rcode_name === 'NXDOMAIN',
  });
};

/** In the column format, a list is a comma-separated string. */
const lengthOf = (list: unknown): number | undefined => {
  if (Array.isArray(list)) return list.length;
  return typeof list === 'string' ? list.split(',').length : undefined;
};

/** OpenSSL's validation results. Since version 3, it spells "self-signed" with a hyphen. */
const TRUST: ReadonlyMap<unknown, Greeting['trust']> = new Map([
  ['ok', 'trusted'],
  ['self signed certificate', 'self-signed'],
  ['self-signed certificate', 'self-signed'],
]);

/** A handshake whose ClientHello (C) was not seen is skipped, because it is unknown whether it had a server name. */
const handshakeOf = (fields: Fields): Told => {
  const { ssl_history: history, resumed } = fields;
  if (typeof history === 'string' && !history.includes('C')) return 'other';
  return tlsHandshakeOf({
    ...{ client: idOf(fields, ORIGINATOR), server: idOf(fields, RESPONDER) },
    ...{ time: fields.ts, atUs: microsecondsOf(fields.ts) },
    ...{ name: fields.server_name, isResumed: resumed === true || resumed === 'T' },
    // Before version 4.1 the list had another name.
    certificates: lengthOf(fields.cert_chain_fps ?? fields.cert_chain_fuids),
    ...{ subject: fields.subject, issuer: fields.issuer, ja4: fields.ja4 },
    trust: TRUST.get(fields.validation_status),
  });
};

/** Zeek writes escapes such as `\x09` for unprintable bytes in columns, and for invalid UTF-8 in JSON. */
const textOf = (value: unknown): string | undefined =>
  typeof value === 'string' ? unescaped(value) : undefined;

/** The password is there only with `HTTP::default_capture_password`; without it, all tries of one name look the same. */
const credentialsOf = ({ username, password = '' }: Fields): string | undefined =>
  typeof username === 'string' && typeof password === 'string'
    ? `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}`
    : undefined;

const requestOf = (fields: Fields): Told => {
  const { proxied, resp_mime_types: types } = fields;
  const [client, server] = [idOf(fields, ORIGINATOR), idOf(fields, RESPONDER)];
  return webRequestOf(
    { client, server, protocol: TCP, time: fields.ts, atUs: microsecondsOf(fields.ts) },
    {
      method: fields.method,
      target: textOf(fields.uri),
      headers: [
        ['Host', textOf(fields.host)],
        ['User-Agent', textOf(fields.user_agent)],
        ['Authorization', credentialsOf(fields)],
        ['Via', (lengthOf(proxied) ?? 0) > 0 ? 'proxy' : undefined],
        ['Referer', textOf(fields.referrer)],
      ],
      status: fields.status_code,
      answerHeaders: [['Content-Type', Array.isArray(types) ? types[0] : types]],
      answerBytes: fields.response_body_len,
    },
  );
};

/** The logs that are read, by the names that Zeek gives them. */
const LOGS: ReadonlyMap<string, (fields: Fields) => Told> = new Map([
  ['conn', connectionOf],
  ['dns', nameOf],
  ['ssl', handshakeOf],
  ['http', requestOf],
]);

/** The columns that are used. All others are skipped. */
const READ: ReadonlySet<string> = new Set([
  ...['ts', 'duration', 'proto', 'ip_proto', 'history', 'service'],
  ...['id.orig_h', 'id.orig_p', 'id.resp_h', 'id.resp_p'],
  ...['orig_bytes', 'orig_pkts', 'orig_ip_bytes', 'resp_bytes', 'resp_pkts', 'resp_ip_bytes'],
  ...['rtt', 'query', 'qtype', 'qtype_name', 'rcode', 'rcode_name'],
  ...['server_name', 'resumed', 'ssl_history', 'cert_chain_fps', 'cert_chain_fuids'],
  ...['subject', 'issuer', 'validation_status', 'ja4'],
  ...['method', 'host', 'uri', 'referrer', 'user_agent', 'username', 'password', 'proxied'],
  ...['status_code', 'response_body_len', 'resp_mime_types'],
]);

/** Determines which log a JSON line belongs to. Without `_path`, each log except conn has a field that identifies it. */
const pathOf = (fields: Fields): string => {
  if (fields._path !== undefined) return textOfValue(fields._path);
  if (fields.trans_id !== undefined) return 'dns';
  if (fields.request_body_len !== undefined) return 'http';
  return fields.established === undefined ? 'conn' : 'ssl';
};

/** Converts a JSON line that has already been parsed. */
export const zeekLineOf = (fields: Fields): Told => LOGS.get(pathOf(fields))?.(fields) ?? 'other';

export const zeekFormat = (): LogFormat => {
  let separator = '\t';
  let unset = '-';
  let empty = '(empty)';
  let path = 'conn';
  let names: readonly string[] | undefined;
  let read: readonly number[] = [];

  const header = (text: string): void => {
    if (!text.startsWith('#')) return;
    // This line defines the separator, so it is the only one that cannot use it.
    const told = /^#separator\s+(\S+)/.exec(text)?.[1];
    if (told !== undefined) {
      separator = unescaped(told);
      return;
    }
    const [name, ...values] = text.split(separator);
    if (name === '#unset_field') unset = values[0]?.trim() ?? unset;
    else if (name === '#empty_field') empty = values[0]?.trim() ?? empty;
    else if (name === '#path') path = values[0]?.trim() ?? path;
    else if (name === '#fields') {
      names = values.map((value) => value.trim());
      read = [...names.keys()].filter((at) => READ.has(names![at]!));
    }
  };
  const columns = (text: string): Told => {
    if (names === undefined) {
      return { fault: 'no #fields line precedes it: give the log as Zeek writes it' };
    }
    const told = LOGS.get(path);
    // Each line of an unsupported log is rejected, with an error that names that log.
    if (told === undefined) return { fault: `it is of ${path}.log: give Zeek's conn.log` };
    const cells = text.split(separator);
    if (cells.length < names.length) {
      return { fault: `it has ${cells.length} of ${names.length} fields` };
    }
    const fields: { [name: string]: string } = {};
    for (const at of read) {
      const cell = cells[at]!.trim();
      if (cell !== unset && cell !== empty) fields[names[at]!] = cell;
    }
    return told(fields);
  };
  return {
    header,
    line: (text) => {
      if (text.startsWith('#')) {
        header(text);
        return 'other';
      }
      if (!text.startsWith('{')) return columns(text);
      const fields = objectIn(text);
      if (fields === undefined) return { fault: 'it is not a complete JSON object' };
      return zeekLineOf(fields);
    },
    remedy: "it tells of no connection: give Zeek's conn.log",
  };
};
