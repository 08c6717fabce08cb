/**
 * Reports the tells that are lost when an actor is closed, because they are in its private memory and not in a lane: stashed
 * messages, those of its io, those that wait for room at their receivers, and those from another node that its stand-in has not
 * passed on. A durable mailbox takes its receiver's last confirmations at that moment.
 */
import { KEEPER } from '../durable/keeping.ts';
import type { Host } from '../mailbox/host.ts';
import type { Mailbox } from '../mailbox/mailbox.ts';
import { warnOnce } from '../mailbox/misuse.ts';
import { isTell } from '../mailbox/own-messages.ts';
import { takeTold } from '../remote/leftovers.ts';
import type { ActorPlace } from '../system/directory.ts';
import { CAUSE } from '../trace/ring.ts';

const reportOwn = (mailbox: Mailbox, host: Host): void => {
  for (const own of mailbox.local.takeAside()) {
    // Questions and deliveries fail at their senders, and nobody else waits for an answer.
    if (!isTell(own) || own.isKept) continue;
    host.dead(mailbox, 'actor-stopped', mailbox.path, own.message.kind, true);
  }
  for (const { message, ticket } of mailbox.local.takePushed(CAUSE.io)) {
    // The result of a command is of no use after a shutdown, but the item of a feed is lost work.
    host.dead(mailbox, 'actor-stopped', 'io', message?.kind, ticket !== undefined);
  }
};

const reportRelayed = (standIn: Mailbox, host: Host): void => {
  for (const to of takeTold(standIn)) host.dead(standIn, 'actor-stopped', `#${to}`, 'tell', true);
};

/**
 * A durable mailbox is closed right after its receiver, and may not have seen the last confirmations yet. Their letters would stay on
 * disk and be handled again. Its other own messages need no step, because they concern letters that are stored or unconfirmed.
 */
const takeConfirmations = (keeper: Mailbox): void => {
  const { deliveries, local, actor, state, fx, atMs } = keeper;
  deliveries.pump();
  while (local.length > 0) {
    const { message, cause } = local.shift();
    if (cause === CAUSE.answer) actor.core.step(state, message, fx, atMs);
  }
};

/** An io that has a `close` is trusted to finish or cancel its commands there. */
const warnOfCommands = (mailbox: Mailbox, host: Host): void => {
  if (mailbox.adapter?.close !== undefined) return;
  // Promises that the last step has left already settled are counted first.
  queueMicrotask(() => {
    for (const name of mailbox.fx.unfinished()) {
      const text = `${mailbox.actor.self.name} has stopped during its io command ${name}, which may be cut off: await it in \`close\``;
      warnOnce(host, mailbox, text);
    }
  });
};

/** Returns the function that has to be called with each actor of the thread when it is closed or has crashed. */
export const unhandledOn = (
  host: Host,
  places: readonly ActorPlace[],
): ((mailbox: Mailbox) => void) => {
  // Other nodes go on sending to a stand-in that has been closed, until the last actor of the thread ends.
  const standIns: Mailbox[] = [];
  return (mailbox) => {
    mailbox.held.abandonTold();
    const { at, actor } = places[mailbox.index]!;
    if (at === undefined) reportOwn(mailbox, host);
    else standIns.push(mailbox);
    const isOpen = !mailbox.closed && mailbox.adapter !== undefined;
    if (at === undefined && actor === KEEPER && isOpen) takeConfirmations(mailbox);
    if (isOpen) warnOfCommands(mailbox, host);
    for (const standIn of standIns) reportRelayed(standIn, host);
  };
};
