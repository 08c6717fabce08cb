/** A peer checks a message only against its own lanes and slabs. One that is too large for those here fails alone, and the session goes on. */
import type { Address } from '../actor.ts';
import type { Mailbox } from '../mailbox/mailbox.ts';
import type { Message } from '../mailbox/message.ts';

const pathOf = ({ branch, name }: Address): string => branch?.slice(1) ?? name;

/** Logs why a stand-in could not write a message. Rethrows any other kind of error. */
export const logMisfit = (standIn: Mailbox, error: unknown, what: string, to?: Address): void => {
  if (!(error instanceof RangeError)) throw error;
  const subject = to === undefined ? what : `${what} to ${pathOf(to)}`;
  standIn.fx.log('error', `${subject} does not fit this node's lanes or slabs: ${error.message}`);
};

export const tellOrDrop = (standIn: Mailbox, to: Address, message: Message): void => {
  try {
    standIn.fx.tell(to, message);
  } catch (error) {
    logMisfit(standIn, error, 'a message', to);
    standIn.fx.discard(to, message);
  }
};
