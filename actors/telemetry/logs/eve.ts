/**
 * Parses Suricata's EVE log, which has one JSON event per line (docs.suricata.io, output/eve/eve-json-format). Events of type `flow`
 * describe finished flows, `dns` queries, `tls` handshakes, and some others the requests within a connection.
 */
import { EXCHANGE_EVENTS } from './eve-exchanges.ts';
import { fieldsOf, flowEventOf, idOf, partOf } from './eve-flow.ts';
import {
  type Fields,
  type LogFormat,
  microsecondsOf,
  numberOf,
  objectIn,
  type Told,
} from './format.ts';
import { questionOf } from './names.ts';
import { tlsHandshakeOf } from './tls.ts';

/** Before version 2, an answer had one event for each of its records. */
const VERSION_MIN = 2;

/** Only responses are used, because they include the query and show whether the name exists. Version 3 has a list of queries. */
const nameOf = (event: Fields): Told => {
  const dns = partOf(event, 'dns');
  const isAnswer = dns.type === 'answer' || dns.type === 'response';
  if (!isAnswer || !(numberOf(dns.version) >= VERSION_MIN)) return 'other';
  const [asked] = Array.isArray(dns.queries) ? dns.queries : [dns];
  const { rrname, rrtype } = fieldsOf(asked);
  const us = microsecondsOf(event.timestamp);
  return questionOf({
    ends: [idOf(event, 'src'), idOf(event, 'dest')],
    protocol: event.proto,
    ...{ time: event.timestamp, firstUs: us, lastUs: us },
    ...{ name: rrname, type: rrtype, isLost: dns.rcode === 'NXDOMAIN' },
  });
};

/** Without `extended: yes`, an event has no version and no SNI, even if the client sent one. */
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
  ['flow', flowEventOf],
  ['dns', nameOf],
  ['tls', handshakeOf],
  ...EXCHANGE_EVENTS,
]);

export const eveEventOf = (event: Fields): Told => READ.get(event.event_type)?.(event) ?? 'other';

const faultOf = (text: string): string =>
  /^[^{]* suricata(?:\[\d+\])?:? +\{/.test(text)
    ? 'it has a prefix of syslog: set `filetype: regular` in the eve-log of Suricata'
    : 'it is not a complete JSON object';

export const eveFormat = (): LogFormat => {
  let isOfCapture = false;
  return {
    header: () => undefined,
    line: (text) => {
      const event = objectIn(text);
      if (event === undefined) return { fault: faultOf(text) };
      if (event.event_type === undefined) {
        return { fault: 'it has no event_type: give the log eve.json of Suricata' };
      }
      // Only packets from a capture file have a `pcap_cnt`, and only live ones an `in_iface`. Suricata appends both to the same log.
      isOfCapture = event.in_iface === undefined && (isOfCapture || event.pcap_cnt !== undefined);
      return eveEventOf(event);
    },
    remedy: 'it has no events of type flow: add flow to the types of eve-log in suricata.yaml',
    isUnordered: () => isOfCapture,
  };
};
