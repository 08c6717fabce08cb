/**
 * Reads the answers in the paused lanes of a stand-in without credit. Answers need none, and otherwise one sender's flood would make
 * the remote actor's questions to all others time out. An answer still waits behind earlier messages of its own sender.
 */
import type { Lane } from '#native/lanes/lane.ts';
import { REPLY } from '#native/lanes/record.ts';
import type { PausedAnswers } from '../mailbox/asking.ts';
import type { Mailbox } from '../mailbox/mailbox.ts';
import { lanesOf } from '../mailbox/unheard.ts';

const beginsWithAnswer = (lane: Lane): boolean => {
  const at = lane.peek();
  return at >= 0 && (lane.i32[at + 1]! & REPLY) !== 0;
};

export const freeAnswersOf = (mailbox: Mailbox): PausedAnswers => ({
  isDue: () => lanesOf(mailbox.inputs).some(beginsWithAnswer),
  read: () => {
    if (mailbox.local.ahead > 0) return; // What was moved out of the lanes is older.
    for (const lane of lanesOf(mailbox.inputs)) {
      while (!mailbox.suspended && beginsWithAnswer(lane))
        mailbox.steps.fromLane(lane, 1, mailbox.atMs);
      lane.release();
    }
  },
});
