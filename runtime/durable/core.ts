/**
 * The core of a durable mailbox. It stores each delivery, acknowledges it to the sender, and redelivers it until the receiver has
 * confirmed it.
 */
import type { Address, Core, Delivered, DeliveryOutcome } from '../actor.ts';
import type { Message, Received } from '../mailbox/message.ts';

type Own =
  /** These deliveries have been written to disk or to the topic. */
  | { readonly kind: '\0kept'; readonly deliveries: readonly Delivered[] }
  /** This delivery can never be stored. */
  | { readonly kind: '\0refused'; readonly delivery: Delivered; readonly why: string }
  /** The next stored message to deliver to the receiver. */
  | { readonly kind: '\0due'; readonly seq: number; readonly message: Message }
  /** The search for the next readable letter has paused. */
  | { readonly kind: '\0paused' }
  /** A receiver that has missed letters runs again, because its group was restarted. */
  | { readonly kind: '\0returned' }
  /** The next letter that is due is the oldest one. */
  | { readonly kind: '\0rewound' }
  | { readonly kind: '\0ended'; readonly seq: number; readonly result: DeliveryOutcome };
export type Self = Received | Own;

export type Commands = {
  keep: Received & { readonly delivery: Delivered };
  /** Deletes the letter with this sequence number, which has been handled or never will be. */
  ended: number;
  /** Leaves the letter on disk until the next start or `rewind`, and frees its in-flight slot for other letters. */
  left: number;
  /** Begins again with the oldest letter, as a restart of this actor would. */
  rewind: null;
  /** Continues a paused search in the next turn of the event loop. */
  resume: null;
  /** Starts delivering stored letters, and reads the topic, if there is one, until the mailbox closes. */
  read: null;
};

type Step = Core<object, null, Self, Commands>['step'];
/** Additional effects that only the runtime's own actors use. */
type Internal = { refuse(delivery: Delivered): void; rewind(): void };

/** `to` is the receiver. If the receiver is a pool, `memberFor` selects the member for each message. */
export const coreOf = (
  to: Address,
  memberFor?: (message: Message) => Address,
): Core<object, null, Self, Commands> => {
  const step: Step = (_, given, fx) => {
    const message = given as Own;
    switch (message.kind) {
      case '\0kept':
        for (const delivery of message.deliveries) fx.confirm(delivery);
        return;
      case '\0refused':
        fx.log('error', `a message is discarded: ${message.why}`);
        return (fx as unknown as Internal).refuse(message.delivery);
      case '\0due': {
        const { seq } = message;
        const receiver = memberFor?.(message.message) ?? to;
        try {
          return fx.deliver(receiver, message.message as never, seq, {
            kind: '\0ended',
            seq,
          } as never);
        } catch (error) {
          if (!(error instanceof RangeError)) throw error;
          // Another node or an earlier run had more room. It has acknowledged the letter, which therefore must not be discarded.
          const text = 'a message stays in the mailbox until a start with larger lanes or slabs';
          fx.log('error', `${text}: ${error.message}`);
          return fx.io('left', seq);
        }
      }
      case '\0paused':
        return fx.io('resume', null);
      case '\0returned':
        return fx.io('rewind', null);
      case '\0rewound':
        return (fx as unknown as Internal).rewind();
      case '\0ended': {
        const { seq, result } = message;
        // A receiver that has stopped permanently may run again after its group or the system restarts, so the letter stays stored.
        if (!result.ok && result.reason !== 'poison') return memberFor && fx.io('left', seq);
        if (!result.ok)
          fx.log('error', 'a message is discarded, because it crashed its receiver too often');
        return fx.io('ended', seq);
      }
      default:
        return fx.io('keep', given as Commands['keep']);
    }
  };
  return { init: () => null, start: (_, fx) => fx.io('read', null), step };
};
