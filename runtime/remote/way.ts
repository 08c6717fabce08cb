/** The data and messages of a stand-in (stand-in.ts), and its interface to the connection to the node of its actor. Types only. */
import type { Field } from '#native/lanes/fields.ts';
import type { EndReason } from '#native/lanes/register.ts';
import type { Result } from '#proto/result.ts';
import type { Actor, Address, Delivered, DeliveryOutcome, ReplyTo } from '../actor.ts';
import type { Mailbox } from '../mailbox/mailbox.ts';
import type { SmallMap } from '../mailbox/small-map.ts';
import type { PassingOn } from './passing-on.ts';
import type { Stage } from './stage.ts';
import type { Item } from './wire.ts';

/** What a stand-in needs of the connection to the node of its actor. */
export type Way = {
  /** Sends an item. It uses `costs` bytes of the receiving actor's credit until the peer has taken the message. */
  send(item: Item, costs?: number): void;
  /** Releases the credit of a peer's message after it has been forwarded to a local actor. */
  taken(to: number, item: Item): void;
  /** The address of an actor that runs here. */
  here(actor: number): Address;
  /** The declaration by which the actor itself reads its messages. */
  declarationOf(actor: number): Address['declaration'];
  /** The children of this node for which the peer has proxies. */
  readonly children: { isOpen(number: number): boolean; isPool(number: number): boolean };
  readonly stage: Pick<Stage, 'addresses' | 'isGone' | 'lost' | 'pauses'>;
  /** Translates the addresses in an outgoing message or answer. */
  exported(layout: Field<unknown>, fields: object): object;
  /** A number that no other open question has. */
  number(): number;
  /** Returns the number by which the peer knows a local sender of deliveries, or undefined if the peer cannot accept that sender. */
  deliverer(actor: number): number | undefined;
  /**
   * Reports that a local actor has ended, or returned. Returns false if the report must wait for the actor's last answers or messages to be sent,
   * because the peer accepts no message from an actor that has ended permanently.
   */
  ended(actor: number, reason: EndReason | undefined): boolean;
  /** Called before the stand-in `via` sends this question. */
  asks(question: ReplyTo<unknown>, via: number): void;
  /** Called when the remote actor has ended and all its earlier messages have been forwarded. */
  left(actor: number, item: Item): void;
  /** Called when the peer has violated the protocol. */
  refuse(fault: RangeError): void;
};

/** `isNext` is set if no other message to the same receiver comes first (backlogs.ts). */
type Turn = { readonly isNext?: true };

/** Tells that arrived as raw records (records.ts). */
export type Relayed = Turn & {
  readonly kind: '\0records';
  readonly item: Item;
  readonly to: number;
  /** The records to forward in this step, and whether they are the last ones of the item. */
  readonly bytes: Uint8Array;
  readonly isLast: boolean;
};

/** `hasWaited` is set if the item was put back until the addresses in it had proxies. */
export type Arrived = { readonly item: Item; readonly hasWaited?: true };

export type Own =
  | { readonly kind: '\0last' }
  | ({ readonly kind: '\0say'; readonly to: number } & Arrived & Turn)
  | Relayed
  | {
      readonly kind: '\0answered';
      readonly item: Item;
      readonly to: number;
      readonly result: Result<object, string>;
    }
  | {
      readonly kind: '\0confirmed';
      readonly n: number;
      readonly to: number;
      /** The delivery's item, if its message has views of the body. */
      readonly lender: Item | undefined;
      readonly result: DeliveryOutcome;
    }
  | { readonly kind: '\0given-up'; readonly n: number; readonly from: number }
  | ({ readonly kind: '\0heard' } & Arrived)
  | {
      readonly kind: '\0ended';
      readonly actor: number;
      readonly terminated: { readonly reason?: EndReason };
    };

/** The data of one incarnation of a stand-in. */
export type Life = {
  /** The stand-in's local actor index. */
  readonly me: number;
  readonly way: Way;
  mailbox: Mailbox | undefined;
  /** The open requests by number. `kind` is the message's index in the declaration. */
  readonly questions: SmallMap<
    number,
    { readonly replyTo: ReplyTo<object> } & Pick<Item, 'kind' | 'n' | 'from'>
  >;
  readonly deliveries: Map<string, Delivered>;
  /** The deliveries from the remote actor, by receiver. */
  readonly said: Map<number, PassingOn>;
  /** The numbers of the peer's questions that wait in a backlog and have not been cancelled. */
  readonly postponed: Set<number>;
};
export type Fx = Parameters<Actor['core']['step']>[2];
