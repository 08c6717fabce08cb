/** Sends a thread's events to the main thread in order. Those that are expensive to format are sent a moment later. */
import type { ThreadEvent } from '../system/thread.ts';

export class Telling {
  private readonly outside: (event: ThreadEvent) => void;
  private readonly untold: (() => ThreadEvent)[] = [];
  private waiting: NodeJS.Immediate | undefined;

  constructor(outside: (event: ThreadEvent) => void) {
    this.outside = outside;
  }

  /** Sends the event at once, after any deferred events. */
  now(event: ThreadEvent): void {
    this.tell();
    this.outside(event);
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
    process.nextTick(() => this.now(event));
  }

  private tell(): void {
    // Cancel the pending callback, which would send the next deferred event too early.
    clearImmediate(this.waiting);
    this.waiting = undefined;
    for (const event of this.untold.splice(0)) this.outside(event());
  }
}
