/**
 * Sends a failure instead of an answer. An asker can see that a local actor has no room for its question, but for a remote actor
 * only the proxy finds out. The record is just a header, with a kind number higher than any that a declaration uses.
 */
import type { Protocol } from '#native/lanes/layout.ts';
import { HEADER_WORDS, KIND_MASK, REPLY } from '#native/lanes/record.ts';
import type { AskFailure } from '../outcomes.ts';

const FAILURES = [
  'mailbox-full',
  'no-such-actor',
  'target-restarted',
] as const satisfies readonly AskFailure[];
export type Declined = (typeof FAILURES)[number];

/** Returns a copy of the protocol that sends this failure in place of every answer. */
export const declining = (protocol: Protocol, failure: Declined): Protocol => ({
  ...protocol,
  snapshot: (_, answer) => answer,
  sendReply: (lane, _, envelope, { ask, incarnation }) => {
    const at = lane.reserve(HEADER_WORDS, envelope.room);
    if (at < 0) return false;
    const tag = REPLY | (KIND_MASK - FAILURES.indexOf(failure));
    lane.commit(at, HEADER_WORDS, tag, ask, incarnation, envelope);
    return true;
  },
});

/** Returns the failure that an answer's kind number encodes, or undefined for a real answer. */
export const declinedBy = (kind: number): Declined | undefined =>
  KIND_MASK - kind < FAILURES.length ? FAILURES[KIND_MASK - kind] : undefined;
