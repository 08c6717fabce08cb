/**
 * Cleans up after a crash and prepares the next incarnation. What the crashed step wrote into lanes
 * is taken back before anybody sees it, so a crashed step has no effect on others and its message
 * can be handled once more. When it has killed as many incarnations as `mailbox.attempts` allows, it
 * is poison: it becomes a dead letter, and the actor goes on with the next one.
 */
import type { Hand } from '#native/lanes/hand.ts';
import { laneView } from '#native/lanes/lane-memory.ts';
import { HEADER_WORDS, KIND_MASK, REPLY } from '#native/lanes/record.ts';
import type { SlabPool } from '#native/lanes/slab.ts';
import type { Crash } from '../events.ts';
import type { Link } from '../system/thread.ts';
import type { Mailbox } from './mailbox.ts';

/**
 * Marks the message that crashed the actor as unread, unless it has become poison. This happens at the crash, not at the restart, so
 * that a slab sweep in between sees that the record still needs its slabs. An answer is not handled again, because its question
 * ended when the asker crashed. Returns true if the message is back in its lane.
 */
export const putBack = (
  hand: Hand,
  inputs: readonly Link[],
  reason: Crash['reason'] = 'crash',
): boolean => {
  if (!hand.blame(reason === 'crash')) return false;
  const suspect = hand.suspect();
  const link = inputs.find((l) => l.from === suspect?.from);
  if (suspect === undefined || suspect.poison || link === undefined) return false;
  if (suspect.delivery !== 0) return false; // the sender of a delivery sends it again
  const lane = laneView(link.memory);
  const tag = lane.words[lane.offsetOf(suspect.position) + 1]!;
  if ((tag & REPLY) === 0 && lane.rewind(suspect.position)) return true;
  hand.clear();
  return false;
};

/** Discards the unsent output of a crashed actor, and what the step or `start` that has just thrown has requested. */
export const takeBack = (mailbox: Mailbox, pool: SlabPool, isInStep = true): void => {
  const { span0, span1 } = mailbox.out;
  pool.abort();
  for (const { lane } of mailbox.routes.lanes.values()) {
    if (lane.dirty) lane.retract(span0, span1);
  }
  mailbox.held.drop();
  if (isInStep) mailbox.fx.starting.retract();
};

/** Ends the mailbox of an actor that has crashed. The caller publishes what earlier steps wrote. */
export const cutShort = (
  mailbox: Mailbox,
  inputs: readonly Link[],
  pool: SlabPool,
  reason: Crash['reason'],
): void => {
  const { isInStep } = mailbox; // `putBack` clears it.
  // What waits is then the output of a step that has completed, and that will not be repeated.
  if (!mailbox.hand.isInStep) mailbox.held.abandonTold();
  if (putBack(mailbox.hand, inputs, reason)) pool.restore();
  if (reason === 'crash') mailbox.evacuation.blame();
  pool.releaseCopied();
  takeBack(mailbox, pool, isInStep);
  mailbox.steps.release();
  mailbox.close(isInStep);
};

/** A message that will not be handled again. */
export type Poison = {
  /** Index of the actor that sent it, and of the message's kind in the receiver's protocol. */
  readonly from: number;
  readonly kind: number;
  readonly header: Int32Array;
};

/**
 * The message that has killed too many incarnations, if there is one. Call this before the lanes of the
 * next incarnation are opened.
 */
export const poisonOf = (hand: Hand, inputs: readonly Link[]): Poison | undefined => {
  const suspect = hand.suspect();
  const link = inputs.find((l) => l.from === suspect?.from);
  if (suspect === undefined || !suspect.poison || link === undefined) return undefined;
  if (suspect.delivery !== 0) return undefined; // a poison delivery is recognised by its number when it is sent again
  hand.clear();
  const { words, offsetOf } = laneView(link.memory);
  const offset = offsetOf(suspect.position);
  const header = words.slice(offset, offset + HEADER_WORDS);
  return { from: suspect.from, kind: header[1]! & KIND_MASK, header };
};
