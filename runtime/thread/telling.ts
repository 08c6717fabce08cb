/** Sends a thread's events to the main thread in order. Those that are expensive to format are sent a moment later. */
import type { ThreadEvent } from '../system/thread.ts';

export class Telling {
  private readonly outside: (event: ThreadEvent) => void;
  private readonly untold: (() => ThreadEvent)[] = [];
  private waiting: NodeJS.Immediate | undefined;

  constructor(outside: (event: ThreadEvent) => void) {
    this.outside = outside;
  }

  /** After what is to be told first. */
  now(event: ThreadEvent): void {
    this.tell();
    this.outside(event);
  }

  /** When the messages at hand have had their turn, or before the next event: in order all the same. */
  later(event: () => ThreadEvent): void {
    this.untold.push(event);
    this.waiting ??= setImmediate(() => {
      this.waiting = setImmediate(() => this.tell());
    });
  }

  /**
   * For news that may end the thread. Answers to calls of the main thread leave in microtasks, and these go first. The event loop
   * gets no turn, in which the next incarnation could be opened.
   */
  last(event: ThreadEvent): void {
    process.nextTick(() => this.now(event));
  }

  private tell(): void {
    // A moment that is still to come would be the next event's, and come too early for that one.
    clearImmediate(this.waiting);
    this.waiting = undefined;
    for (const event of this.untold.splice(0)) this.outside(event());
  }
}
