/** Parses Suricata's events about a request and its response: HTTP, and logins by FTP, SMB, MQTT and Kerberos. */

import { EXCHANGE } from '#proto/exchange.ts';
import { textOfValue } from '#proto/text.ts';
import { KERBEROS_PORT } from '../capture/datagram-login.ts';
import { hashOfLetters } from '../capture/letters.ts';
import { SMB_REFUSALS } from '../capture/speech.ts';
import { fieldsOf, idOf, partOf } from './eve-flow.ts';
import { exchangeOf, type Parties } from './exchange.ts';
import { type Fields, microsecondsOf, numberOf, protocolOf, type Told } from './format.ts';
import { type Headers, webRequestOf } from './web-request.ts';

const partiesOf = (event: Fields, client: 'src' | 'dest' = 'src'): Parties => ({
  client: idOf(event, client),
  server: idOf(event, client === 'src' ? 'dest' : 'src'),
  protocol: protocolOf(event.proto, event.src_ip),
  time: event.timestamp,
  atUs: microsecondsOf(event.timestamp),
});

/** The headers that Suricata's `dump-all-headers` and `custom` options add. */
const listed = (headers: unknown): Headers =>
  Array.isArray(headers) ? headers.map(fieldsOf).map(({ name, value }) => [name, value]) : [];

const webOf = (event: Fields): Told => {
  const http = partOf(event, 'http');
  // HTTP/2 requests are not counted in captures either, because their clients send far more requests at once.
  if (http.http2 !== undefined) return 'other';
  return webRequestOf(partiesOf(event), {
    method: http.http_method,
    target: http.url,
    headers: [
      ['Host', http.hostname],
      ['User-Agent', http.http_user_agent],
      ['X-Forwarded-For', http.xff],
      ['Referer', http.http_refer],
      ...listed(http.request_headers),
    ],
    status: http.status,
    answerHeaders: [
      ['Content-Type', http.http_content_type],
      ['Location', http.redirect],
      ...listed(http.response_headers),
    ],
    answerBytes: http.length,
  });
};

/** `password` is given if the log has it in plain text. Only its hash is kept. */
const loginOf = (parties: Parties, isRefused: boolean, password?: unknown): Told =>
  exchangeOf(parties, {
    bits: EXCHANGE.login | (isRefused ? EXCHANGE.refusedLogin : 0),
    requestHash: 0,
    targetHash: 0,
    loginHash: typeof password === 'string' ? hashOfLetters(password) : 0,
    answerBytes: 0,
  });

/** Replies to a password that is wrong (RFC 959, 4.2.1; RFC 2228, 6). */
const FTP_REFUSALS: ReadonlySet<unknown> = new Set(['430', '530', '535']);

const ftpOf = (event: Fields): Told => {
  const { command, command_data: password, completion_code: codes } = partOf(event, 'ftp');
  if (textOfValue(command).toUpperCase() !== 'PASS' || !Array.isArray(codes)) return 'other';
  return loginOf(partiesOf(event), FTP_REFUSALS.has(codes.at(-1)), password);
};

const smbOf = (event: Fields): Told => {
  const { command, status_code: code } = partOf(event, 'smb');
  if (!textOfValue(command).includes('SESSION_SETUP') || typeof code !== 'string') return 'other';
  const isRefused = SMB_REFUSALS.has(Number(code));
  return isRefused || code === '0x0' ? loginOf(partiesOf(event), isRefused) : 'other';
};

/** A wrong name or password, and a client that may not connect: MQTT 3.1.1, table 3.1, and MQTT 5, 3.2.2.2. */
const MQTT_REFUSALS: ReadonlySet<unknown> = new Set([4, 5, 0x86, 0x87]);

const mqttOf = (event: Fields): Told => {
  const mqtt = partOf(event, 'mqtt');
  if (mqtt.connect === undefined || mqtt.connack === undefined) return 'other';
  return loginOf(partiesOf(event), MQTT_REFUSALS.has(partOf(mqtt, 'connack').return_code));
};

/** Unknown principal, locked account, and wrong password (RFC 4120, 7.5.9). */
const KERBEROS_REFUSALS: ReadonlySet<unknown> = new Set([
  ...['KDC_ERR_C_PRINCIPAL_UNKNOWN', 'KDC_ERR_CLIENT_REVOKED', 'KDC_ERR_PREAUTH_FAILED'],
]);

/** The event's source is the server for UDP, and the client for TCP. */
const kerberosOf = (event: Fields): Told => {
  if (!KERBEROS_REFUSALS.has(partOf(event, 'krb5').error_code)) return 'other';
  const isOfServer = numberOf(event.src_port) === KERBEROS_PORT;
  return loginOf(partiesOf(event, isOfServer ? 'dest' : 'src'), true);
};

/** By the type of the event. */
export const EXCHANGE_EVENTS = [
  ['http', webOf],
  ['ftp', ftpOf],
  ['smb', smbOf],
  ['mqtt', mqttOf],
  ['krb5', kerberosOf],
] as const;
