/**
 * A failure in the place of an answer. An asker sees by itself that a neighbour has no room for its question; of an actor on
 * another node only the stand-in learns that. The record is a header alone, with a kind that no declaration reaches.
 */
import type { Protocol } from '#native/lanes/layout.ts';
import { HEADER_WORDS, KIND_MASK, REPLY } from '#native/lanes/record.ts';
import type { AskFailure } from '../outcomes.ts';

const FAILURES = ['mailbox-full', 'no-such-actor'] as const satisfies readonly AskFailure[];
export type Declined = (typeof FAILURES)[number];

/** The same protocol, whose every answer is this failure. */
export const declining = (protocol: Protocol, failure: Declined): Protocol => ({
  ...protocol,
  sendReply: (lane, _, envelope, { ask, incarnation }) => {
    const at = lane.reserve(HEADER_WORDS, envelope.room);
    if (at < 0) return false;
    const tag = REPLY | (KIND_MASK - FAILURES.indexOf(failure));
    lane.commit(at, HEADER_WORDS, tag, ask, incarnation, envelope);
    return true;
  },
});

/** Of the kind of an answer; undefined where it is a real one. */
export const declinedBy = (kind: number): Declined | undefined =>
  KIND_MASK - kind < FAILURES.length ? FAILURES[KIND_MASK - kind] : undefined;
