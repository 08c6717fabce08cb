/**
 * Suricata's EVE log: one event a line, as JSON, of which those of type `flow` tell what has ended, those of type `dns`
 * what was asked, and those of type `tls` how a connection began (docs.suricata.io, output/eve/eve-json-format).
 */
import type { Way } from '../exporters/record.ts';
import {
  type Endpoint,
  type Fields,
  flowOf,
  type LogFormat,
  microsecondsOf,
  numberOf,
  objectIn,
  type Told,
} from './format.ts';
import { questionOf } from './names.ts';
import { tlsHandshakeOf } from './tls.ts';

const ETHERNET_BYTES = 14;
const VLAN_BYTES = 4;
/** A datagram has no less: the headers of IPv4 and UDP. */
const IP_BYTES_MIN = 28;

const partOf = (fields: Fields, name: string): Fields => {
  const part = fields[name];
  return typeof part === 'object' && part !== null ? (part as Fields) : {};
};

/** All flags of a direction, in two hexadecimal digits. */
const flagsIn = (text: unknown): number | undefined =>
  typeof text === 'string' && /^[0-9a-f]{2}$/i.test(text) ? Number.parseInt(text, 16) : undefined;

const wayOf = (event: Fields, to: 'server' | 'client'): Way => {
  const flow = partOf(event, 'flow');
  const packets = numberOf(flow[`pkts_to${to}`]);
  const frames = numberOf(flow[`bytes_to${to}`]);
  // Suricata counts whole frames. Interfaces without Ethernet have none, which shows where too little would be left.
  const vlans = Array.isArray(event.vlan) ? event.vlan.length : 0;
  const bytes = frames - packets * (ETHERNET_BYTES + VLAN_BYTES * vlans);
  return {
    packets,
    bytes: bytes < packets * IP_BYTES_MIN ? frames : bytes,
    flags: flagsIn(partOf(event, 'tcp')[to === 'server' ? 'tcp_flags_ts' : 'tcp_flags_tc']),
  };
};

const idOf = (event: Fields, side: 'src' | 'dest'): Endpoint => ({
  address: event[`${side}_ip`],
  port: event[`${side}_port`],
});

const eventOf = (event: Fields): Told => {
  const flow = partOf(event, 'flow');
  return flowOf({
    client: { ...idOf(event, 'src'), sent: wayOf(event, 'server') },
    server: { ...idOf(event, 'dest'), sent: wayOf(event, 'client') },
    protocol: event.proto,
    icmp: numberOf(event.icmp_type) * 256 + numberOf(event.icmp_code),
    time: flow.start,
    firstUs: microsecondsOf(flow.start),
    lastUs: microsecondsOf(flow.end),
    services: event.app_proto,
  });
};

/** Until version 2 an answer had one event for each of its records. */
const VERSION_MIN = 2;

/** Only answers: they have the question as well, and say whether the name exists. Version 3 has the questions in a list. */
const nameOf = (event: Fields): Told => {
  const dns = partOf(event, 'dns');
  const isAnswer = dns.type === 'answer' || dns.type === 'response';
  if (!isAnswer || !(numberOf(dns.version) >= VERSION_MIN)) return 'other';
  const [asked] = Array.isArray(dns.queries) ? dns.queries : [dns];
  const { rrname, rrtype } = partOf({ asked }, 'asked');
  const us = microsecondsOf(event.timestamp);
  return questionOf({
    ends: [idOf(event, 'src'), idOf(event, 'dest')],
    protocol: event.proto,
    ...{ time: event.timestamp, firstUs: us, lastUs: us },
    ...{ name: rrname, type: rrtype, isLost: dns.rcode === 'NXDOMAIN' },
  });
};

/** Without `extended: yes` an event has no version, and no name whether the client has said one or not. */
const handshakeOf = (event: Fields): Told => {
  const tls = partOf(event, 'tls');
  if (tls.version === undefined && tls.sni === undefined) return 'other';
  return tlsHandshakeOf({
    client: idOf(event, 'src'),
    server: idOf(event, 'dest'),
    ...{ time: event.timestamp, atUs: microsecondsOf(event.timestamp) },
    ...{ name: tls.sni, isResumed: tls.session_resumed === true },
    certificates: Array.isArray(tls.chain) ? tls.chain.length : undefined,
    ...{ subject: tls.subject, issuer: tls.issuerdn },
    ...{ ja4: tls.ja4, ja3: partOf(tls, 'ja3').string },
  });
};

const READ: ReadonlyMap<unknown, (event: Fields) => Told> = new Map([
  ['flow', eventOf],
  ['dns', nameOf],
  ['tls', handshakeOf],
]);

export const eveFormat = (): LogFormat => ({
  header: () => undefined,
  line: (text) => {
    const event = objectIn(text);
    if (event === undefined) return { fault: 'it is no whole JSON object' };
    if (event.event_type === undefined) {
      return { fault: 'it has no event_type: give the log eve.json of Suricata' };
    }
    return READ.get(event.event_type)?.(event) ?? 'other';
  },
  remedy: 'it has no events of type flow: add flow to the types of eve-log in suricata.yaml',
});
