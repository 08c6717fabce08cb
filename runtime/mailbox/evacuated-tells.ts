/**
 * The tells that actors have moved out of their lanes (evacuation.ts). They belong to the thread, so they outlive a restart as they
 * would in a lane. Questions, answers and deliveries need no such care, because their senders notice the restart.
 */
import type { Own } from './own-messages.ts';
import { Queue } from './queue.ts';

export type Evacuee = Own & { readonly bytes: number; readonly slabBytes: number };

/** The unhandled tells of one actor, oldest first. */
export class EvacuatedTells {
  bytes = 0;
  slabBytes = 0;
  /** How often the oldest tell has crashed the actor. */
  crashes = 0;
  private readonly items = new Queue<Evacuee>();
  private readonly thread: Evacuated;

  constructor(thread: Evacuated) {
    this.thread = thread;
  }

  get length(): number {
    return this.items.length;
  }

  push(tell: Evacuee): void {
    this.items.push(tell);
    this.count(tell, 1);
  }

  shift(): Evacuee {
    const tell = this.items.shift();
    this.count(tell, -1);
    return tell;
  }

  takeAll(): readonly Evacuee[] {
    return Array.from({ length: this.length }, () => this.shift());
  }

  private count({ bytes, slabBytes }: Evacuee, sign: 1 | -1): void {
    this.bytes += sign * bytes;
    this.slabBytes += sign * slabBytes;
    this.thread.bytes += sign * slabBytes;
  }
}

/** What the actors of one thread have moved out of their lanes. */
export class Evacuated {
  /** The memory of all messages that were copied out of slabs. */
  bytes = 0;
  readonly bytesMax: number;
  private readonly byActor = new Map<number, EvacuatedTells>();

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  tellsTo(actor: number): EvacuatedTells {
    const tells = this.byActor.get(actor) ?? new EvacuatedTells(this);
    this.byActor.set(actor, tells);
    return tells;
  }

  /** Frees the tells of an actor that has ended for good. The main thread reports them, together with those in its lanes. */
  forget(actor: number): void {
    this.byActor.get(actor)?.takeAll();
    this.byActor.delete(actor);
  }

  forgetEnded(hasEnded: (actor: number) => boolean): void {
    for (const actor of this.byActor.keys()) if (hasEnded(actor)) this.forget(actor);
  }
}
