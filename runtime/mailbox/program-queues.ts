/**
 * What the program has told and asked the actors of a thread, in its order. As a lane does, each queue outlives the
 * incarnations of its actor: only its first message stands among the actor's own, and is taken back when the actor ends or
 * must not be given more.
 */
import { addressesIn, type Declaration, fieldsOf } from '#native/lanes/fields.ts';
import { decodeNested, encodeNested } from '#native/lanes/nested.ts';
import type { DeadReason } from '../events.ts';
import type { ActorContext } from './actor-context.ts';
import type { Message } from './message.ts';
import type { Own, Ticket } from './own-messages.ts';
import { Queue } from './queue.ts';

export type Queued = Omit<Own, 'ticket'> & {
  /** Called before its step; without an actor when there will be none. */
  readonly begun?: (actor?: ActorContext) => void;
};

export type Dead = (actor: ActorContext, reason: DeadReason, peer: string, kind: string) => void;

type Line = {
  readonly items: Queue<Queued>;
  reader: ActorContext | undefined;
  /** Of the message that the reader has. */
  ticket: Ticket | undefined;
  /** How many questions have expired since the last look for them. */
  expired: number;
};

/**
 * An actor writes to the addresses whose declarations it knows, and those in a message that came over the port are copies. So they
 * are made anew, as in a message that came by a lane.
 */
const withOwnAddresses = (declaration: Declaration, { kind, ...given }: Message): Message => {
  const fields: { [name: string]: unknown } = { ...given };
  for (const [name, field] of Object.entries(fieldsOf(declaration[kind]!))) {
    if (addressesIn(field).length === 0) continue;
    fields[name] = decodeNested(field, encodeNested(kind, field, fields[name]));
  }
  return { ...fields, kind };
};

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

  /** This incarnation takes messages from now on. */
  attach(reader: ActorContext): void {
    const line = this.lineOf(reader.index);
    line.reader = reader;
    this.feed(line);
  }

  /** This incarnation takes none until it is attached again. */
  detach(reader: ActorContext): void {
    const line = this.lines.get(reader.index);
    if (line?.reader !== reader) return;
    if (line.ticket !== undefined) line.ticket.withdrawn = true;
    line.reader = undefined;
    line.ticket = undefined;
  }

  /** Takes out the questions, which have ended with the incarnation. Nobody is attached. */
  dropQuestions(actor: number): void {
    const { items } = this.lineOf(actor);
    for (let left = items.length; left > 0; left--) {
      const item = items.shift();
      if (item.asked === undefined) items.push(item);
    }
  }

  /**
   * A question has run out of time. Such questions are taken out once they may make up half of the queue, because they would pile
   * up without a bound in front of an actor that reads nothing.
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

  /** Somebody else may stand in this place from now on. */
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
    // The address that the program has used may be that of another actor.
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
