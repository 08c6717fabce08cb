/** The half of a stand-in (stand-in.ts) that passes the messages of its remote actor on to local receivers. */
import type { Field } from '#native/lanes/fields.ts';
import type { Message } from '../mailbox/message.ts';
import { CAUSE } from '../trace/ring.ts';
import { giveBackLent, lent, SMALL_BYTES } from './buffers.ts';
import { logMisfit, tellOrDrop } from './misfits.ts';
import { PassingOn } from './passing-on.ts';
import { tellRecords, tellsIn } from './records.ts';
import type { Arrived, Fx, Life, Own, Relayed, Way } from './way.ts';
import { fieldsFrom, type Item, isReference, layoutsOf, NONE, plainItem } from './wire.ts';

/** Translates incoming addresses. If one needs a new proxy, the stand-in pauses, gets `own` again later, and this returns undefined. */
export const imported = (
  life: Life,
  own: Own & Arrived,
  layout: Field<unknown>,
  given: object,
): object | undefined => {
  const [{ stage }, mailbox] = [life.way, life.mailbox!];
  const { fields, pending } = stage.addresses.imported(layout, given, own.hasWaited === true);
  if (!stage.pauses.begin(mailbox, pending)) return fields;
  const message = { ...own, hasWaited: true };
  mailbox.local.putBack([{ message, trace: own.item.trace, cause: CAUSE.message }]);
  return undefined;
};

/** Whether the receiver is a child that has ended permanently. */
const isOver = ({ children }: Way, to: number): boolean => isReference(to) && !children.isOpen(to);

export const passOn = ({ me, way, said, mailbox }: Life, to: number, fx: Fx): void => {
  const own = said.get(to)!;
  for (let next = own.next(); next !== undefined; next = own.next()) {
    const { item, message } = next;
    const { n } = item;
    const lender = item.body.length < SMALL_BYTES ? undefined : item;
    const resume = { kind: '\0confirmed', n, to, lender };
    const { pending } = mailbox!.deliveries;
    try {
      fx.deliver(way.here(to), message as never, n, resume as never);
    } catch (error) {
      if (mailbox!.deliveries.pending !== pending) throw error;
      // A local sender would have crashed. The remote one cannot see, for example, that a child is a pool that takes no deliveries.
      if (isReference(to) && !(error instanceof RangeError))
        fx.log('error', (error as Error).message);
      else logMisfit(mailbox!, error, 'a delivery', way.here(to));
      own.refused();
      way.send(plainItem('poison', to, { n, to: me }));
    }
    way.taken(to, item);
  }
};

/** Begins the deliveries to a new receiver, and forgets those to ended children. */
const firstSaid = ({ way, said }: Life, to: number): PassingOn => {
  for (const [other, { isOpen }] of said) if (!isOpen && isOver(way, other)) said.delete(other);
  return said.set(to, new PassingOn()).get(to)!;
};

const deliver = (life: Life, to: number, item: Item, message: Message, fx: Fx): void => {
  const { me, way } = life;
  const { n } = item;
  if (!Number.isSafeInteger(n)) throw new RangeError(`a delivery with the number ${n}`);
  const said = life.said.get(to) ?? firstSaid(life, to);
  if (n > said.last) {
    said.add(item, message);
    return passOn(life, to, fx);
  }
  way.taken(to, item);
  // This is a duplicate, sent because the stand-in on the sender's node has restarted.
  if (n > said.done && !said.poison.has(n)) return;
  // The report of the receiver's end decides whether the delivery fails, or waits for a restart of this node.
  if (n > said.done && !isReference(to) && way.stage.isGone(to)) return;
  way.send(plainItem(said.poison.has(n) ? 'poison' : 'confirm', to, { n, to: me }));
};

const ask = ({ way, mailbox }: Life, to: number, item: Item, message: Message, fx: Fx): void => {
  const { n, leftMs } = item;
  const resume = { kind: '\0answered', item: { ...item, body: NONE }, to };
  try {
    fx.ask(way.here(to), message as never, resume as never, leftMs, `${n}`);
  } catch (error) {
    logMisfit(mailbox!, error, 'a question', way.here(to));
    fx.giveUp(`${n}`); // It may already have reserved room for its answer.
    way.send(plainItem('no-room', to, { n }));
  }
};

/** Forwards a message from the remote actor to its local receiver. */
const say = (life: Life, own: Own & { kind: '\0say' }, fx: Fx): void => {
  const { item, to } = own;
  const { way } = life;
  const layout = layoutsOf(way.declarationOf(to))[item.kind];
  if (layout?.what !== item.what) {
    throw new RangeError(`${item.what} of a message ${layout?.kind ?? item.kind}`);
  }
  const given = fieldsFrom(layout.message, lent(item.body));
  const fields = layout.hasAddresses ? imported(life, own, layout.message, given) : given;
  if (fields === undefined) return;
  const message = fields as { kind: string };
  message.kind = layout.kind;
  if (item.what === 'deliver') return deliver(life, to, item, message, fx);
  const { snapshots } = life.mailbox!;
  const { count } = snapshots;
  if (item.what === 'tell') tellOrDrop(life.mailbox!, way.here(to), message);
  else ask(life, to, item, message, fx);
  way.taken(to, item);
  if (snapshots.count === count) giveBackLent(item);
};

/** Forwards a batch of records. If the mailbox fills up, the remaining records wait in order. */
const sayRecords = (life: Life, own: Relayed): void => {
  const { way } = life;
  const { item, to, bytes, isLast } = own;
  const mailbox = life.mailbox!;
  const rest = tellRecords(mailbox, way.here(to), bytes);
  if (rest.length > 0) {
    const message = { ...own, bytes: rest, isNext: true } as Message;
    mailbox.local.putBack([{ message, trace: undefined, cause: CAUSE.message }]);
  } else if (isLast) way.taken(to, item);
};

/** Drops a cancelled question, or a message to an ended child. Questions and deliveries fail when the peer hears of that end. */
const drop = ({ way, mailbox }: Life, own: Own & { kind: '\0say' | '\0records' }): void => {
  way.stage.lost(mailbox!, own.to, tellsIn(own));
  if (own.kind === '\0say' || own.isLast) way.taken(own.to, own.item);
};

/** Forwards a message or a batch of records to its local receiver, or postpones that while the receiver has a backlog. */
export const forward = (life: Life, own: Own & { kind: '\0say' | '\0records' }, fx: Fx): void => {
  const { way, postponed } = life;
  const { backlogs } = life.mailbox!;
  const { item, to, isNext = false } = own;
  if (backlogs?.blocks(to, isNext)) {
    if (item.what === 'ask') postponed.add(item.n);
    const step = { message: { ...own, isNext: true }, trace: item.trace, cause: CAUSE.message };
    return backlogs.postpone(to, item.from, step, isNext);
  }
  const wasPostponed = isNext && own.kind === '\0say' && !own.hasWaited;
  const isCancelled = wasPostponed && item.what === 'ask' && !postponed.delete(item.n);
  if (isCancelled || isOver(way, to)) drop(life, own);
  else if (own.kind === '\0say') say(life, own, fx);
  else sayRecords(life, own);
  backlogs?.stepped(to, item.from);
};
