/**
 * Queues the program's tells and questions to the actors of a thread, in order. Like a lane, each queue outlives its actor's
 * incarnations. Only the first message is placed in the actor's own queue, and it is withdrawn when the actor ends or must not
 * receive more messages.
 */
import { addressesIn, type Declaration, type Declared, fieldsOf } from '#native/lanes/fields.ts';
import { decodeNested, encodeNested } from '#native/lanes/nested.ts';
import { oncePer } from '#proto/once-per.ts';
import type { DeadReason } from '../events.ts';
import type { ActorContext } from './actor-context.ts';
import type { Message } from './message.ts';
import type { Own, Ticket } from './own-messages.ts';
import { Queue } from './queue.ts';

export type Queued = Omit<Own, 'ticket'> & {
  /** Called before the message's step. Called without an actor if the queue is discarded first. */
  readonly begun?: (actor?: ActorContext) => void;
};

export type Dead = (actor: ActorContext, reason: DeadReason, peer: string, kind: string) => void;

type Line = {
  readonly items: Queue<Queued>;
  reader: ActorContext | undefined;
  /** The ticket of the message that is currently in the reader's own queue. */
  ticket: Ticket | undefined;
  /** How many questions have expired since the queue was last purged. */
  expired: number;
};

/**
 * An actor can send only to addresses whose declarations it knows, but addresses that arrive over the port are clones. They are
 * therefore encoded and decoded again, as if the message had come through a lane.
 */
export const withOwnAddresses = (declaration: Declaration, message: Message): Message => {
  const { kind } = message;
  const fields: Message & { [name: string]: unknown } = { ...message };
  for (const [name, field] of addressFieldsOf(declaration[kind]!)) {
    fields[name] = decodeNested(field, encodeNested(kind, field, fields[name]));
  }
  return fields;
};

const addressFieldsOf = oncePer((declared: Declared) =>
  Object.entries(fieldsOf(declared)).filter(([, field]) => addressesIn(field).length > 0),
);

export class ProgramQueues {
  private readonly lines = new Map<number, Line>();
  private readonly dead: Dead;

  constructor(dead: Dead) {
    this.dead = dead;
  }

  push(actor: number, item: Queued): void {
    const line = this.lineOf(actor);
    line.items.push(item);
    this.feed(line);
  }

  /** Starts passing messages to this incarnation. */
  attach(reader: ActorContext): void {
    const line = this.lineOf(reader.index);
    line.reader = reader;
    this.feed(line);
  }

  /** Stops passing messages to this incarnation until it is attached again. */
  detach(reader: ActorContext): void {
    const line = this.lines.get(reader.index);
    if (line?.reader !== reader) return;
    if (line.ticket !== undefined) line.ticket.withdrawn = true;
    line.reader = undefined;
    line.ticket = undefined;
  }

  /** Removes the queued questions, which fail when an incarnation ends. No reader may be attached. */
  dropQuestions(actor: number): void {
    const { items } = this.lineOf(actor);
    for (let left = items.length; left > 0; left--) {
      const item = items.shift();
      if (item.asked === undefined) items.push(item);
    }
  }

  /**
   * Called when a question times out. Expired questions are purged once they may make up half of the queue, because they would
   * otherwise accumulate without bound for an actor that reads nothing.
   */
  expired(actor: number): void {
    const line = this.lines.get(actor);
    if (line === undefined || ++line.expired * 2 < line.items.length) return;
    line.expired = 0;
    const { items, reader, ticket } = line;
    for (let k = 0, all = items.length; k < all; k++) {
      const item = items.shift();
      const isWithReader = k === 0 && ticket !== undefined;
      if (isWithReader || item.asked?.givenUp() !== true) items.push(item);
      else if (reader !== undefined) this.dead(reader, 'expired', 'program', item.message.kind);
    }
  }

  /** Discards the actor's queue, so that another actor can reuse its index. */
  forget(actor: number): void {
    const { items } = this.lineOf(actor);
    while (items.length > 0) items.shift().begun?.();
    this.lines.delete(actor);
  }

  private lineOf(actor: number): Line {
    const known = this.lines.get(actor);
    if (known !== undefined) return known;
    const line: Line = { items: new Queue(), reader: undefined, ticket: undefined, expired: 0 };
    this.lines.set(actor, line);
    return line;
  }

  private feed(line: Line): void {
    const { items, reader } = line;
    if (reader === undefined || line.ticket !== undefined) return;
    const { declaration } = reader.actor.self;
    // The program may have used another actor's address, so the message kind may be unknown to this actor.
    while (items.length > 0 && declaration[items.peek()!.message.kind] === undefined) {
      const { message, begun } = items.shift();
      begun?.(reader);
      this.dead(reader, 'undecodable', 'program', message.kind);
    }
    const item = items.peek();
    if (item === undefined) return;
    const next = (): void => {
      items.shift();
      line.ticket = undefined;
      this.feed(line);
    };
    const begun = (): void => {
      item.begun?.(reader);
      next();
    };
    const message = (): Message => withOwnAddresses(declaration, item.message);
    line.ticket = { withdrawn: false, begun, skipped: next, message };
    reader.own({ ...item, ticket: line.ticket });
  }
}
