/**
 * The kinds of intrusion signs in single segments, and how a window counts them. A window has one number for all of them, so each
 * kind has three bits and its count saturates at seven.
 */

/** The kinds in the order of their bits. A packet stores its kind as a 1-based index into this list. */
export const INTRUSIONS = [
  /** HTTP requests that try to make the server load code through a JNDI lookup. */
  'lookups',
  /** HTTP requests with command injection. */
  'commands',
  /** HTTP requests with path traversal. */
  'traversals',
  /** HTTP requests with SQL injection. */
  'queries',
  /** HTTP requests with cross-site scripting. */
  'scripts',
  /** HTTP requests that carry code for the server to execute. */
  'programs',
  /** Requests that resemble one of these attacks, but may be a search or a forum post. */
  'oddities',
  /** Connections from a server to unknown hosts right after such a request. */
  'callouts',
  /** LDAP responses that tell the client where to load code from. */
  'loads',
  /** Reverse shells: connections in which the initiator offers a command line to the responder. */
  'shells',
] as const;

export type Intrusion = (typeof INTRUSIONS)[number];

const BITS = 3;
const COUNT_MAX = 2 ** BITS - 1;

/** Returns the code that a packet stores for this kind. Code 0 means no intrusion. */
export const intrusionCode = (kind: Intrusion): number => INTRUSIONS.indexOf(kind) + 1;

/** Returns `counts` with the counter for `code` incremented, unless it is saturated. */
export const withIntrusion = (counts: number, code: number): number => {
  const shift = (code - 1) * BITS;
  return ((counts >>> shift) & COUNT_MAX) === COUNT_MAX ? counts : counts + 2 ** shift;
};

export const intrusionsOf = (counts: number, kind: Intrusion): number =>
  (counts >>> (INTRUSIONS.indexOf(kind) * BITS)) & COUNT_MAX;
