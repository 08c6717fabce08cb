/**
 * Telemetry reads on only when the detections of its batches are answered. They are safe in the outbox, so a live source need not lose
 * its traffic while the bus is away, or while the detections of an outage are being sent.
 */
import { ensemble } from '#actors/ensemble/protocol.ts';
import type { Effects } from '#runtime/actor.ts';
import type { Commands, Self } from './messages.ts';
import type { State } from './state.ts';

/** The ensemble sends 64 detections before it waits for an answer. Sent again after a restart, they count twice for a moment. */
const RESERVE_MIN = 128;

/**
 * The end of the outbox is kept for unanswered detections, of which each restart can add more. So the source pauses before one is
 * dropped: a followed log or a pipe then loses nothing, and an attack that goes on is still reported when the bus is back.
 */
const hasRoom = ({ entries, config: { outboxMax } }: State): boolean =>
  entries.size + Math.max(RESERVE_MIN, outboxMax / 10) <= outboxMax;

/** The bus fails, or the outbox still holds detections for which nobody waits. */
const isBehind = ({ repeating, entries, unanswered }: State): boolean =>
  repeating.size > 0 || entries.size > unanswered.size;

export const answerEarly = (state: State, fx: Effects<Self, Commands>): void => {
  if (!isBehind(state) || !hasRoom(state)) return;
  for (const { id, epoch, seq } of state.unanswered) {
    fx.tell(ensemble, { kind: 'published', id, outcome: 'published', epoch, seq });
  }
  state.unanswered.clear();
};
