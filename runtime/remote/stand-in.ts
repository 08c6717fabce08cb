/**
 * The core of a stand-in, which is the local proxy of an actor on another node. It forwards what is sent to it, and sends here what
 * the remote actor sends. So a remote actor has a mailbox, a life cycle and a place in the tree like a local one.
 */
import { monotonicMs } from '#native/clock.ts';
import { type Declaration, fieldsOf, isQuestion } from '#native/lanes/fields.ts';
import { encodeNested } from '#native/lanes/nested.ts';
import type { Actor, ReplyTo } from '../actor.ts';
import type { Declined } from '../mailbox/declining.ts';
import type { Mailbox } from '../mailbox/mailbox.ts';
import type { Received } from '../mailbox/message.ts';
import { SmallMap } from '../mailbox/small-map.ts';
import { forOneFrame, giveBackBlobs, giveBackLent, lent, SMALL_BYTES } from './buffers.ts';
import { forward, imported, passOn } from './inbound.ts';
import { logMisfit } from './misfits.ts';
import type { Arrived, Fx, Life, Own, Way } from './way.ts';
import {
  BODY_BYTES_MAX,
  costOf,
  fieldsFrom,
  type Layout,
  layoutsOf,
  MEMBER_ENDED,
  PROGRAM,
  plainItem,
  tooLarge,
} from './wire.ts';

/** The interval for checking whether an ended actor's last messages have been sent. */
const ENDED_AGAIN_MS = 5;

/** This runs for every message, so it uses a loop instead of a closure. */
const placeOf = (layouts: ReturnType<typeof layoutsOf>, kind: string): number => {
  for (let at = 0; at < layouts.length; at++) if (layouts[at]!.kind === kind) return at;
  return -1;
};

const UNKNOWN = 'its node runs a release that does not know this message';

/** Notifies the sender that the message was not handled. Otherwise, confirming a later delivery would confirm this one too. */
const refuse = ({ mailbox }: Life, message: Received, failure: Declined, why: string): void => {
  const { kind, replyTo, delivery } = message;
  mailbox!.fx.log('error', `${kind}: ${why}`);
  if (replyTo !== undefined) mailbox!.fx.decline(replyTo, failure);
  if (delivery !== undefined) mailbox!.fx.refuse(delivery);
};

/** Uses up the large blobs of `given`. `ours` is the declaration with which it was read, while `layout` may be that of the peer. */
const encoded = (
  way: Way,
  ours: Declaration,
  layout: Layout,
  part: 'message' | 'answer',
  given: object,
): Uint8Array => {
  const field = part === 'message' ? layout.message : layout.answer;
  const fields = layout.hasAddresses ? way.exported(field, given) : given;
  const body = encodeNested(layout.kind, field, fields, true);
  if (body.length < SMALL_BYTES) return body;
  const declared = ours[layout.kind] ?? {};
  const isAnswer = part === 'answer' && isQuestion(declared);
  giveBackBlobs(isAnswer ? declared.answer : fieldsOf(declared), given);
  return forOneFrame(body);
};

/** Forwards a message to the remote actor. */
const pass = (life: Life, message: Received, fx: Fx): void => {
  const { me, way } = life;
  const { out, hand, actor } = life.mailbox!;
  const { kind, replyTo, delivery } = message;
  const sender = replyTo?.from ?? delivery?.from ?? hand.held()?.from ?? out.from;
  const from = sender < 0 ? PROGRAM : sender;
  const layouts = layoutsOf(way.declarationOf(me));
  const at = placeOf(layouts, kind);
  if (at < 0) return refuse(life, message, 'no-such-actor', UNKNOWN);
  const body = encoded(way, actor.self.declaration, layouts[at]!, 'message', message);
  if (body.length > BODY_BYTES_MAX) return refuse(life, message, 'mailbox-full', tooLarge(body));
  const trace = out.trace();
  const costs = costOf({ body });
  if (replyTo === undefined && delivery === undefined)
    return way.send(plainItem('tell', from, { to: me, kind: at, trace, body }), costs);
  if (replyTo !== undefined) {
    way.asks(replyTo, me);
    const n = way.number();
    life.questions.set(n, { replyTo: replyTo as ReplyTo<object>, kind: at, n, from });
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

const reply = (life: Life, own: Own & Arrived, fx: Fx): void => {
  const { me, way, questions, mailbox } = life;
  const { what, kind, n, body } = own.item;
  const question = questions.get(n);
  if (question === undefined) return;
  if (what === 'no-room') {
    questions.delete(n);
    const failure = kind === MEMBER_ENDED ? 'target-restarted' : 'mailbox-full';
    return mailbox!.fx.decline(question.replyTo, failure);
  }
  const theirs = layoutsOf(way.declarationOf(me))[question.kind]!;
  let fields: object | undefined = fieldsFrom(theirs.answer, lent(body));
  if (theirs.hasAddresses) {
    const ours = layoutsOf(mailbox!.actor.self.declaration);
    fields = imported(life, own, ours[placeOf(ours, theirs.kind)]!.answer, fields);
    if (fields === undefined) return;
  }
  questions.delete(n);
  const { snapshots } = mailbox!;
  const { count } = snapshots;
  try {
    fx.reply(question.replyTo, fields);
    if (snapshots.count === count) giveBackLent(own.item);
  } catch (error) {
    logMisfit(mailbox!, error, 'an answer');
    mailbox!.fx.decline(question.replyTo, 'mailbox-full');
  }
};

/** The peer needs an outcome for each, because confirmations are in order and the ended sender may return. */
const abandonWaiting = ({ me, way, said }: Life): void => {
  for (const [to, passing] of said) {
    for (const item of passing.abandon()) {
      passing.poisoned(item.n);
      way.taken(to, item);
      way.send(plainItem('poison', to, { n: item.n, to: me }));
    }
  }
};

/** Handles the peer's answers, confirmations, cancellations and termination notices. */
const hear = (life: Life, own: Own & Arrived, fx: Fx): void => {
  const { me, way, deliveries } = life;
  const { item } = own;
  switch (item.what) {
    case 'no-room':
    case 'answer':
      return reply(life, own, fx);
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
      life.postponed.delete(item.n);
      return fx.giveUp(`${item.n}`);
    case 'ended':
      // Later messages are left to the next incarnation. One that met a full mailbox now would be lost with this incarnation.
      life.mailbox!.suspended = true;
      // These fail now, but those that have crossed this report have reached the actor's next incarnation.
      for (const { n, from } of life.questions.values())
        way.send(plainItem('give-up', from, { n }));
      if (item.n === 1) abandonWaiting(life);
      return way.left(me, item);
    case 'returned':
      return; // It has made a restart of the end before it (successions.ts).
    default:
      throw new TypeError(`${item.what} is not for a stand-in`);
  }
};

/** Malformed input from a peer closes the connection. It must never crash a local actor. */
const take = (life: Life, own: Own & { kind: '\0say' | '\0heard' | '\0records' }, fx: Fx): void => {
  try {
    if (own.kind === '\0heard') hear(life, own, fx);
    else forward(life, own, fx);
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
        // Other failures need no report: the asker has the same deadline, and is notified separately if the receiver ends.
        if (result.error === 'mailbox-full') way.send(plainItem('no-room', to, { n: item.n }));
        // The peer does not know the members of a child's pool, and hears nothing of their ends.
        if (result.error === 'target-restarted' && way.children.isPool(to))
          way.send(plainItem('no-room', to, { n: item.n, kind: MEMBER_ENDED }));
        return;
      }
      const ours = way.declarationOf(to);
      const layout = layoutsOf(ours)[item.kind];
      if (layout === undefined) return; // The end of this child has been reported.
      const body = encoded(way, ours, layout, 'answer', result.value);
      if (body.length > BODY_BYTES_MAX) {
        fx.log('error', `the answer to ${layout.kind}: ${tooLarge(body)}`);
        return way.send(plainItem('no-room', to, { n: item.n }));
      }
      const trace = life.mailbox!.out.trace();
      return way.send(plainItem('answer', to, { to: me, kind: item.kind, n: item.n, trace, body }));
    }
    case '\0confirmed': {
      const { n, to, lender, result } = own;
      if (lender !== undefined) giveBackLent(lender);
      const said = life.said.get(to)!;
      said.ended();
      passOn(life, to, fx);
      // The permanent end of the receiver is reported separately, unless it is only one member of a child's pool.
      if (!result.ok && result.reason !== 'poison' && !way.children.isOpen(to)) {
        if (said.missed(n)) life.mailbox!.deliveries.part([to]);
        return;
      }
      said.done = n;
      if (!result.ok) said.poisoned(n);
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
  /** The deliveries from the remote actor, by receiver. */
  readonly said: Life['said'];
};

/**
 * Creates one incarnation of a stand-in. Its data is kept outside the core's state, because it is useless in a crash report. `said`
 * comes from the previous incarnation in the same session, because the peer still awaits the outcome of those deliveries.
 */
export const standInOf = (
  actor: Actor,
  me: number,
  way: Way,
  said: Life['said'] = new Map(),
): StandIn => {
  const life: Life = {
    ...{ me, way, mailbox: undefined },
    ...{ questions: new SmallMap(), deliveries: new Map(), said, postponed: new Set<number>() },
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
