/**
 * The kinds of intrusion signs in single segments, and how a window counts them. A window has one number for all of them, so each
 * kind has three bits and its count saturates at seven.
 */

/** In the order of their bits; a packet names its kind by the place here, from 1. */
export const INTRUSIONS = [
  /** Web requests that would have the server fetch code by a lookup (JNDI). */
  'lookups',
  /** ... run a command of its system. */
  'commands',
  /** ... hand out files that are not the site's. */
  'traversals',
  /** ... ask its database something else. */
  'queries',
  /** ... send a script to other visitors. */
  'scripts',
  /** ... run a program that came with the request. */
  'programs',
  /** Requests that look like one of these, and may be a search for the words, or a forum post. */
  'oddities',
  /** Connections of a server to strangers, right after such a request. */
  'callouts',
  /** Answers of a directory (LDAP) that tell its client where to load a program from. */
  'loads',
  /** Connections in which a host offers a command line to the one that it has called. */
  'shells',
] as const;

export type Intrusion = (typeof INTRUSIONS)[number];

const BITS = 3;
const COUNT_MAX = 2 ** BITS - 1;

/** How a packet names its kind; 0 is none. */
export const intrusionCode = (kind: Intrusion): number => INTRUSIONS.indexOf(kind) + 1;

/** `counts` with one more of the kind that `code` names. */
export const withIntrusion = (counts: number, code: number): number => {
  const shift = (code - 1) * BITS;
  return ((counts >>> shift) & COUNT_MAX) === COUNT_MAX ? counts : counts + 2 ** shift;
};

export const intrusionsOf = (counts: number, kind: Intrusion): number =>
  (counts >>> (INTRUSIONS.indexOf(kind) * BITS)) & COUNT_MAX;
