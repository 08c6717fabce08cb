/** Sends a thread's events to the main thread in order. Those that are expensive to format are sent a moment later. */
import type { ThreadEvent } from '../system/thread.ts';

export class Telling {
  private readonly outside: (event: ThreadEvent) => void;
  private readonly untold: (() => ThreadEvent)[] = [];
  /** The number of the latest start of each actor. */
  private readonly starts = new Map<number, number | undefined>();
  private waiting: NodeJS.Immediate | undefined;

  constructor(outside: (event: ThreadEvent) => void) {
    this.outside = outside;
  }

  /** Called when the main thread starts an actor. The deferred events belong to its previous start. */
  opening(actor: number, start: number | undefined): void {
    this.tell();
    this.starts.set(actor, start);
  }

  /** Sends the event at once, after any deferred events. */
  now(event: ThreadEvent): void {
    this.tell();
    this.outside(this.stamped(event));
  }

  /** Defers the event until the waiting messages have had their turn, or until `now` is called. The order is preserved. */
  later(event: () => ThreadEvent): void {
    this.untold.push(event);
    this.waiting ??= setImmediate(() => {
      this.waiting = setImmediate(() => this.tell());
    });
  }

  /**
   * Sends an event that may end the thread. Answers to the main thread's calls leave in microtasks, so they go first. The event loop
   * gets no turn before the event is sent, because the next incarnation could be opened in that turn.
   */
  last(event: ThreadEvent): void {
    const stamped = this.stamped(event);
    process.nextTick(() => {
      this.tell();
      this.outside(stamped);
    });
  }

  private tell(): void {
    // Cancel the pending callback, which would send the next deferred event too early.
    clearImmediate(this.waiting);
    this.waiting = undefined;
    for (const event of this.untold.splice(0)) this.outside(this.stamped(event()));
  }

  /** Adds the number of the actor's start to an event that supervision acts on. */
  private stamped(event: ThreadEvent): ThreadEvent {
    if (event.kind !== 'crash' && event.kind !== 'restarted' && event.kind !== 'ended')
      return event;
    const actor = event.kind === 'crash' ? event.crash.actor : event.actor;
    return { ...event, start: this.starts.get(actor) };
  }
}
