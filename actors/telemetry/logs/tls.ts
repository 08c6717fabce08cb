/**
 * Derives from a logged TLS handshake the same clues as from its packets. A handshake is logged at once and its connection only when
 * it ends, so the clues wait here for that row.
 */

import { CLUE } from '#proto/clues.ts';
import { DOUBT } from '#proto/doubts.ts';
import { FLOW, recordsOf } from '#proto/flow-batch.ts';
import { TCP } from '#proto/ip.ts';
import { contextOfName, doubtsOfName } from '#proto/kinds-of-names.ts';
import { type Lru, peek, remove, sizeOf, touch } from '#proto/lru.ts';
import { doubtsOfSelfMade } from '../capture/certificate.ts';
import { kindOfServerName } from '../capture/server-name.ts';
import type { Reporter } from '../step.ts';
import {
  addressesOf,
  type Endpoint,
  numberOf,
  type TlsHandshake,
  type Told,
  timeFault,
} from './format.ts';

/** The fields of a logged handshake. Missing fields are undefined. */
export type Greeting = {
  readonly client: Endpoint;
  readonly server: Endpoint;
  /** The original timestamp, for error messages. */
  readonly time: unknown;
  readonly atUs: number;
  /** The server name (SNI) that the client sent. */
  readonly name: unknown;
  readonly isResumed: boolean;
  /** The length of the certificate chain. TLS 1.3 hides the chain, and a resumed session has none. */
  readonly certificates: number | undefined;
  readonly subject: unknown;
  readonly issuer: unknown;
  /** The result of certificate validation, if the logging program performs it. */
  readonly trust?: 'trusted' | 'self-signed' | undefined;
  /** Fingerprints of the client: JA4, and JA3 before it is hashed. */
  readonly ja4: unknown;
  readonly ja3?: unknown;
};

const endsOf = (source: Uint8Array, destination: Uint8Array, from: number, to: number): string =>
  String.fromCharCode(...source, ...destination, from, to);

/** JA4 begins with version, name, two counts and the first protocol that the client offers (ALPN), or 00. */
const JA4_WITHOUT_PROTOCOLS = /^t\w\w[di]\d{4}00_/;
/** JA3 lists the version, the ciphers and the extensions. Extension 16 is ALPN. */
const JA3 = /^\d+,[\d-]*,([\d-]*),/;

const isBlunt = ({ ja4, ja3 }: Greeting): boolean => {
  if (typeof ja4 === 'string') return JA4_WITHOUT_PROTOCOLS.test(ja4);
  const extensions = typeof ja3 === 'string' ? JA3.exec(ja3)?.[1] : undefined;
  return extensions !== undefined && !extensions.split('-').includes('16');
};

export const tlsHandshakeOf = (greeting: Greeting): Told => {
  const { client, server, atUs, name, subject, issuer, trust } = greeting;
  const addresses = addressesOf(client.address, server.address);
  if ('fault' in addresses) return addresses;
  if (!(atUs > 0)) return timeFault(greeting.time);
  const [from, to] = [numberOf(client.port), numberOf(server.port)];
  if (!(from <= 0xffff && to <= 0xffff)) return { fault: 'its ports are missing' };
  const isNamed = typeof name === 'string' && name !== '';
  const kind = isNamed ? kindOfServerName(name) : 0;
  const owner = typeof subject === 'string' ? subject : undefined;
  // A company's own certificate authority can be both self-signed and trusted.
  const isDoubted = trust !== 'trusted';
  const isSelfMade = trust === 'self-signed' || (isDoubted && !!owner && owner === issuer);
  const isLone = isSelfMade || (isDoubted && greeting.certificates === 1);
  return {
    ends: endsOf(addresses.subarray(0, 16), addresses.subarray(16), from, to),
    lastUs: atUs,
    clues:
      CLUE.hello |
      (isNamed ? 0 : CLUE.nameless) |
      (greeting.isResumed ? CLUE.resumed : 0) |
      (isLone ? CLUE.lone : 0),
    doubts:
      doubtsOfName(kind) |
      (isBlunt(greeting) ? DOUBT.blunt | DOUBT.tool : DOUBT.halfHello) |
      (isSelfMade ? doubtsOfSelfMade(owner ?? '') : 0),
    context: contextOfName(kind),
  };
};

/** Handshakes keyed by their endpoints. */
export type TlsHandshakes = Lru<string, TlsHandshake>;

/** Beyond `waitingMax`, the oldest handshake is evicted, and its connection is analysed without it. */
export const awaitConnection = (
  waiting: TlsHandshakes,
  handshake: TlsHandshake,
  waitingMax: number,
): void => touch(waiting, handshake.ends, handshake, waitingMax);

/** The times of two logs are rounded differently. */
const SLACK_US = 1e6;

/** Adds the matching handshake's clues to each of `count` FLOW rows, and counts the matches. */
export const addTlsHandshakes = (
  waiting: TlsHandshakes,
  columns: Uint8Array,
  count: number,
  report: Reporter,
): void => {
  const { get, set, address } = FLOW;
  const view = recordsOf(columns);
  const before = sizeOf(waiting);
  for (let row = 0; row < count && sizeOf(waiting) > 0; row += 1) {
    if (get.protocol(view, row) !== TCP) continue;
    const [from, to] = [get.sourcePort(view, row), get.destinationPort(view, row)];
    const ends = endsOf(address.source(view, row), address.destination(view, row), from, to);
    const handshake = peek(waiting, ends);
    if (handshake === undefined) continue;
    // Clients reuse their ports, so the times must match too.
    if (handshake.lastUs < get.firstUs(view, row) - SLACK_US) continue;
    if (handshake.lastUs > get.lastUs(view, row) + SLACK_US) continue;
    remove(waiting, ends);
    set.clues(view, row, get.clues(view, row) | handshake.clues);
    set.doubts(view, row, get.doubts(view, row) | handshake.doubts);
    set.context(view, row, get.context(view, row) | handshake.context);
  }
  if (sizeOf(waiting) < before) report.emit('rows_with_tls', before - sizeOf(waiting));
};
