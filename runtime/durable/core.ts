/**
 * The core of a durable mailbox. It stores each delivery, acknowledges it to the sender, and redelivers it until the receiver has
 * confirmed it.
 */
import type { Address, Core, Delivered, DeliveryOutcome } from '../actor.ts';
import type { Message, Received } from '../mailbox/message.ts';

type Own =
  /** These are on disk, or in the topic. */
  | { readonly kind: '\0kept'; readonly deliveries: readonly Delivered[] }
  /** It can never be kept. */
  | { readonly kind: '\0refused'; readonly delivery: Delivered; readonly why: string }
  /** The next one for the actor. */
  | { readonly kind: '\0due'; readonly seq: number; readonly message: Message }
  | { readonly kind: '\0ended'; readonly seq: number; readonly result: DeliveryOutcome };
export type Self = Received | Own;

export type Commands = {
  keep: Received & { readonly delivery: Delivered };
  /** This one has been handled, or never will be. */
  ended: number;
  /** This one stays on disk until the next start, and makes room for those of other members. */
  left: number;
  /** Reads the topic until the end. */
  read: null;
};

type Step = Core<object, null, Self, Commands>['step'];
/** What the runtime's own effects have beyond those of an actor. */
type Refusing = { refuse(delivery: Delivered): void };

/** `to` is the actor itself; of a pool, `memberFor` gives the member that is to have a message. */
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
        return (fx as unknown as Refusing).refuse(message.delivery);
      case '\0due': {
        const { seq } = message;
        return fx.deliver(memberFor?.(message.message) ?? to, message.message as never, seq, {
          kind: '\0ended',
          seq,
        } as never);
      }
      case '\0ended': {
        const { seq, result } = message;
        // One that has ended for good may be there again after the next start of the system.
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
