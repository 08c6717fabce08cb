/**
 * The core of a stand-in, which is the local proxy of an actor on another node. It forwards what is sent to it, and sends here what
 * the remote actor sends. So a remote actor has a mailbox, a life cycle and a place in the tree like a local one.
 */
import { monotonicMs } from '#native/clock.ts';
import { encodeNested } from '#native/lanes/nested.ts';
import type { EndReason } from '#native/lanes/register.ts';
import type { Result } from '#proto/result.ts';
import type { Actor, Address, Delivered, DeliveryOutcome, ReplyTo } from '../actor.ts';
import type { Mailbox } from '../mailbox/mailbox.ts';
import type { Message, Received } from '../mailbox/message.ts';
import { CAUSE } from '../trace/ring.ts';
import { PassingOn } from './passing-on.ts';
import { tellRecords } from './records.ts';
import { costOf, fieldsFrom, type Item, layoutsOf, PROGRAM } from './wire.ts';

/** What a stand-in needs of the connection to the node of its actor. */
export type Way = {
  /** `costs` bytes of what the other side grants this actor, until it has taken the message. */
  send(item: Item, costs?: number): void;
  /** A message of the other side has been said to an actor here, so that there is room for the next one. */
  taken(to: number, item: Item): void;
  /** The address of an actor that runs here. */
  here(actor: number): Address;
  /** The declaration by which the actor itself reads its messages. */
  declarationOf(actor: number): Address['declaration'];
  /** A number that no other open question has. */
  number(): number;
  /** The number by which the other node knows an actor here that delivers. Undefined where it cannot know that actor. */
  deliverer(actor: number): number | undefined;
  /**
   * An actor that runs here has ended. False when that cannot be said yet, because its last answers or messages have not left: the
   * other node takes no message of an actor that has ended for good.
   */
  ended(actor: number, reason: EndReason | undefined): boolean;
  /** The actor itself has ended, and all that it said before has been said here. */
  left(actor: number, item: Item): void;
  /** The other side has said what cannot be. */
  refuse(fault: RangeError): void;
};

/** Messages that were told as records (records.ts). */
export type Relayed = {
  readonly kind: '\0records';
  readonly item: Item;
  readonly to: number;
  /** Those of the item that are still to be told now, and whether they are its last ones. */
  readonly bytes: Uint8Array;
  readonly isLast: boolean;
};

export type Own =
  | { readonly kind: '\0last' }
  | { readonly kind: '\0say'; readonly item: Item; readonly to: number }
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
      readonly result: DeliveryOutcome;
    }
  | { readonly kind: '\0given-up'; readonly n: number; readonly from: number }
  | { readonly kind: '\0heard'; readonly item: Item }
  | {
      readonly kind: '\0ended';
      readonly actor: number;
      readonly terminated: { readonly reason?: EndReason };
    };

/** In one of its lives. */
type Life = {
  /** Who it is, among the actors that are known here. */
  readonly me: number;
  readonly way: Way;
  mailbox: Mailbox | undefined;
  /** With the kind of each, by its place in the declaration. */
  readonly questions: Map<number, { readonly replyTo: ReplyTo<object>; readonly kind: number }>;
  readonly deliveries: Map<string, Delivered>;
  /** What it says by delivery, by receiver. */
  readonly said: Map<number, PassingOn>;
};
type Fx = Parameters<Actor['core']['step']>[2];

/** How often it is looked whether the last messages of an actor that has ended have left. */
const ENDED_AGAIN_MS = 5;

const NONE = new Uint8Array();
/** Field by field: to copy what is given would take longer than all else that happens to an item. */
export const plainItem = (
  what: Item['what'],
  from: number,
  { to = 0, kind = 0, n = 0, leftMs = 0, trace, body = NONE }: Partial<Item> = {},
): Item => ({ what, to, from, kind, n, leftMs, trace, body });

/** Not by a closure: this is asked for each message. */
const placeOf = (layouts: ReturnType<typeof layoutsOf>, kind: string): number => {
  for (let at = 0; at < layouts.length; at++) if (layouts[at]!.kind === kind) return at;
  return -1;
};

/** Its sender hears that it was not handled: else a later delivery would confirm this one, too. */
const refuseUnknown = ({ mailbox }: Life, { kind, replyTo, delivery }: Received, fx: Fx): void => {
  fx.log('error', `${kind}: its node runs a release that does not know this message`);
  if (replyTo !== undefined) mailbox!.fx.decline(replyTo, 'no-such-actor');
  if (delivery !== undefined) mailbox!.fx.refuse(delivery);
};

/** Passes a message on to the actor itself. */
const pass = (life: Life, message: Received, fx: Fx): void => {
  const { me, way } = life;
  const { out, hand } = life.mailbox!;
  const { kind, replyTo, delivery } = message;
  const sender = replyTo?.from ?? delivery?.from ?? hand.held()?.from ?? out.from;
  const from = sender < 0 ? PROGRAM : sender;
  const layouts = layoutsOf(way.declarationOf(me));
  const at = placeOf(layouts, kind);
  if (at < 0) return refuseUnknown(life, message, fx);
  const body = encodeNested(kind, layouts[at]!.message, message, true);
  const trace = out.trace();
  const costs = costOf({ body });
  if (replyTo === undefined && delivery === undefined)
    return way.send(plainItem('tell', from, { to: me, kind: at, trace, body }), costs);
  if (replyTo !== undefined) {
    const n = way.number();
    life.questions.set(n, { replyTo: replyTo as ReplyTo<object>, kind: at });
    fx.whenCancelled(replyTo, { kind: '\0given-up', n, from } as never);
    const nowMs = monotonicMs();
    const leftMs = Math.max(0, (replyTo.dueMs ?? nowMs) - nowMs);
    return way.send(plainItem('ask', from, { to: me, kind: at, n, leftMs, trace, body }), costs);
  }
  const known = way.deliverer(from);
  if (known === undefined) {
    fx.log(
      'error',
      `${kind}: its node runs a release that takes no deliveries of actors started at run time`,
    );
    return life.mailbox!.fx.refuse(delivery!);
  }
  const { n } = delivery!;
  life.deliveries.set(`${known} ${n}`, delivery!);
  return way.send(plainItem('deliver', known, { to: me, kind: at, n, trace, body }), costs);
};

const passOn = ({ way, said }: Life, to: number, fx: Fx): void => {
  const own = said.get(to)!;
  for (let next = own.next(); next !== undefined; next = own.next()) {
    const { item, message } = next;
    const { n } = item;
    fx.deliver(way.here(to), message as never, n, { kind: '\0confirmed', n, to } as never);
    way.taken(to, item);
  }
};

const deliver = (life: Life, to: number, item: Item, message: Message, fx: Fx): void => {
  const { me, way } = life;
  const { n } = item;
  if (!Number.isSafeInteger(n)) throw new RangeError(`a delivery with the number ${n}`);
  const said = life.said.get(to) ?? new PassingOn();
  life.said.set(to, said);
  if (n > said.last) {
    said.add(item, message);
    return passOn(life, to, fx);
  }
  way.taken(to, item);
  // Its sender asks again, because the stand-in there has begun a new life.
  if (n > said.done) return;
  way.send(plainItem(said.poison.has(n) ? 'poison' : 'confirm', to, { n, to: me }));
};

/** Says here what the actor itself has said. */
const say = (life: Life, { item, to }: Own & { kind: '\0say' }, fx: Fx): void => {
  const { way } = life;
  const layout = layoutsOf(way.declarationOf(to))[item.kind];
  if (layout?.what !== item.what) {
    throw new RangeError(`${item.what} of a message ${layout?.kind ?? item.kind}`);
  }
  const message = fieldsFrom(layout.message, item.body) as { kind: string };
  message.kind = layout.kind;
  if (item.what === 'deliver') return deliver(life, to, item, message, fx);
  if (item.what === 'tell') fx.tell(way.here(to), message as never);
  else {
    const resume = { kind: '\0answered', item: { ...item, body: NONE }, to };
    fx.ask(way.here(to), message as never, resume as never, item.leftMs, `${item.n}`);
  }
  way.taken(to, item);
};

/** Says many messages at once. What finds no room waits, and the others behind it. */
const sayRecords = (life: Life, own: Relayed): void => {
  const { way } = life;
  const { item, to, bytes, isLast } = own;
  const mailbox = life.mailbox!;
  const rest = tellRecords(mailbox, way.here(to), bytes);
  if (rest.length > 0) {
    const message = { ...own, bytes: rest } as Message;
    mailbox.local.putBack([{ message, trace: undefined, cause: CAUSE.message }]);
  } else if (isLast) way.taken(to, item);
};

/** What the node of the actor says of messages that were passed on. */
const hear = (life: Life, item: Item, fx: Fx): void => {
  const { me, way, questions, deliveries } = life;
  switch (item.what) {
    case 'no-room':
    case 'answer': {
      const question = questions.get(item.n);
      questions.delete(item.n);
      if (question === undefined) return;
      if (item.what === 'no-room')
        return life.mailbox!.fx.decline(question.replyTo, 'mailbox-full');
      const { answer } = layoutsOf(way.declarationOf(me))[question.kind]!;
      return fx.reply(question.replyTo, fieldsFrom(answer, item.body));
    }
    case 'confirm':
    case 'poison': {
      const key = `${item.to} ${item.n}`;
      const delivery = deliveries.get(key);
      deliveries.delete(key);
      if (delivery === undefined) return;
      if (item.what === 'poison') life.mailbox!.receipts.giveUp(delivery);
      else fx.confirm(delivery);
      return;
    }
    case 'give-up':
      return fx.giveUp(`${item.n}`);
    case 'ended':
      // What follows is left to its next life: a message that found no room now would be lost with this one.
      if (item.n !== 1) life.mailbox!.suspended = true;
      else
        for (const [to, said] of life.said) for (const left of said.abandon()) way.taken(to, left);
      return way.left(me, item);
    default:
      throw new TypeError(`${item.what} is not for a stand-in`);
  }
};

/** Whatever another node says must not end an actor here: it ends the connection. */
const take = (life: Life, own: Own & { kind: '\0say' | '\0heard' | '\0records' }, fx: Fx): void => {
  try {
    if (own.kind === '\0say') say(life, own, fx);
    else if (own.kind === '\0records') sayRecords(life, own);
    else hear(life, own.item, fx);
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    life.way.refuse(error);
  }
};

const step = (life: Life, message: Received | Own, fx: Fx): void => {
  const { me, way } = life;
  const own = message as Own;
  switch (own.kind) {
    case '\0say':
    case '\0records':
    case '\0heard':
      return take(life, own, fx);
    case '\0answered': {
      const { item, to, result } = own;
      if (!result.ok) {
        // The asker has the same deadline, and learns of an end by itself.
        if (result.error === 'mailbox-full') way.send(plainItem('no-room', to, { n: item.n }));
        return;
      }
      const { kind, answer } = layoutsOf(way.declarationOf(to))[item.kind]!;
      const body = encodeNested(kind, answer, result.value, true);
      const trace = life.mailbox!.out.trace();
      return way.send(plainItem('answer', to, { kind: item.kind, n: item.n, trace, body }));
    }
    case '\0confirmed': {
      const { n, to, result } = own;
      const said = life.said.get(to)!;
      said.ended();
      passOn(life, to, fx);
      if (!result.ok && result.reason !== 'poison') return; // its receiver has ended for good, which is told otherwise
      said.done = n;
      if (!result.ok) said.poison.add(n);
      return way.send(plainItem(result.ok ? 'confirm' : 'poison', to, { n, to: me }));
    }
    case '\0given-up':
      if (!life.questions.delete(own.n)) return;
      return way.send(plainItem('give-up', own.from, { n: own.n }));
    case '\0ended':
      if (!way.ended(own.actor, own.terminated.reason)) fx.after(ENDED_AGAIN_MS, own as never);
      return;
    case '\0last':
      return; // It only marks the end of the queue (leftovers.ts).
    default:
      return pass(life, message as Received, fx);
  }
};

export type StandIn = {
  readonly actor: Actor;
  readonly bind: (mailbox: Mailbox) => void;
  /** What it has said by delivery. */
  readonly said: Life['said'];
};

/**
 * For one life. What it remembers is no state: a crash report could make nothing of it. `said` is that of the life before in
 * the same session: the other node waits for what becomes of those deliveries.
 */
export const standInOf = (
  actor: Actor,
  me: number,
  way: Way,
  said: Life['said'] = new Map(),
): StandIn => {
  const life: Life = {
    ...{ me, way, mailbox: undefined },
    ...{ questions: new Map(), deliveries: new Map(), said },
  };
  const core = {
    init: () => null,
    step: (_: null, message: Received | Own, fx: Fx) => step(life, message, fx),
  };
  return {
    actor: { ...actor, core },
    said,
    bind: (mailbox) => {
      life.mailbox = mailbox;
    },
  };
};
