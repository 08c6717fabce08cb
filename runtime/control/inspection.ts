/**
 * A snapshot of an actor between two of its steps: its messages, what it is waiting for, and its
 * state as bounded plain data.
 */

import type { Mailbox } from '../mailbox/mailbox.ts';
import type { ActorPlace } from '../system/directory.ts';
import type { Inspection } from '../system/thread.ts';
import { textOf } from '../trace/tap.ts';
import { type Bounds, bounded } from './bounded.ts';

const STATE: Bounds = { depthMax: 6, entriesMax: 50, textMax: 300, valuesMax: 2000 };
const MESSAGES_SHOWN = 16;

export const inspectionOf = (mailbox: Mailbox, places: readonly ActorPlace[]): Inspection => {
  const { index, path, out, local, held, asking, inputs, flight, suspended, state } = mailbox;
  const kept = flight.kept().slice(-MESSAGES_SHOWN);
  const { actor, at, thread } = places[index]!;
  return {
    path,
    actor,
    ...(at === undefined ? {} : { at }),
    thread,
    incarnation: out.incarnation,
    suspended,
    asleep: mailbox.rest === 'asleep',
    own: local.length + (mailbox.backlogs?.length ?? 0),
    from: inputs
      .map((lane) => ({ path: places[lane.index]!.path, waiting: lane.depth() }))
      .filter(({ waiting }) => waiting > 0),
    held: held.length,
    stashed: mailbox.stashed.pending,
    openAsks: asking.open,
    unconfirmed: mailbox.deliveries.pending,
    messages: kept.map(({ atMs, message }) => ({
      atMs,
      kind: message.kind,
      text: textOf(message),
    })),
    state: bounded(state, STATE),
  };
};
