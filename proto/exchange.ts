/**
 * A request and its response, which a log records separately from their connection: a web request or a login. It is a row of FLOW
 * with the mark `excerpt`. Its `nameHash` is the hash of the request, and its `payloadBytes` are those of the response. Its
 * `domainHead` is a hash of the URL if the request consists of nothing else, and otherwise 0. Its `nameBytes` are the length of
 * such a URL if the response has content, and otherwise 0.
 */
import { FLOW, recordsOf } from './flow-batch.ts';

/** Bits of `exchange`. */
export const EXCHANGE = {
  web: 0x001,
  homePage: 0x002,
  /** A proxy has passed the request on. */
  passedOn: 0x004,
  /** The response is an HTML page. */
  page: 0x008,
  /** The requested resource was not found. */
  missing: 0x010,
  /** The server redirects the client to a login page. */
  sentToLogin: 0x020,
  /** The response to a password form refuses the login. */
  refusedForm: 0x040,
  /** A login attempt at a service other than HTTP. */
  login: 0x080,
  refusedLogin: 0x100,
} as const;

/** The four bits above these are the kind of intrusion that the request shows (intrusions.ts). */
const INTRUSION_SHIFT = 12;

export const withIntrusionCode = (bits: number, code: number): number =>
  bits | (code << INTRUSION_SHIFT);

export const intrusionCodeOf = (bits: number): number => bits >>> INTRUSION_SHIFT;

export const isExchange = (flows: DataView, row: number): boolean =>
  FLOW.get.exchange(flows, row) !== 0;

/** Returns the rows without password hashes, from which a weak password could be guessed. Copies only if there are any. */
export const withoutLogins = (columns: Uint8Array, count: number): Uint8Array => {
  const given = recordsOf(columns);
  let row = 0;
  while (row < count && FLOW.get.loginHash(given, row) === 0) row += 1;
  if (row === count) return columns;
  const copy = new Uint8Array(columns);
  const view = recordsOf(copy);
  for (; row < count; row += 1) FLOW.set.loginHash(view, row, 0);
  return copy;
};
