/**
 * Tracks questions to an actor that has ended. The register shows the termination at once, while an earlier answer may still be
 * unread. These questions therefore fail only after everything that the actor wrote has been read.
 */
import type { Lane } from '#native/lanes/lane.ts';
import { laneView } from '#native/lanes/lane-memory.ts';
import type { OpenAsk } from './asks.ts';
import { lanesOf } from './unheard.ts';

type Ended = { readonly asks: ReadonlySet<OpenAsk>; isRead: () => boolean };

export class LastAnswers {
  /** The number of ended incarnations whose last answers are awaited. */
  length = 0;
  private ends: readonly Ended[] = [];
  private readonly inputs: Lane[];
  private readonly soon: () => void;

  constructor(inputs: Lane[], soon: () => void) {
    this.inputs = inputs;
    this.soon = soon;
  }

  /** Adds questions whose receivers have ended. Questions that are already tracked are left unchanged. */
  add(entries: readonly OpenAsk[]): void {
    const fresh = entries.filter((entry) => !this.ends.some(({ asks }) => asks.has(entry)));
    for (const [target, asks] of Map.groupBy(fresh, ({ route }) => route.target)) {
      const isRead = this.markOf(target);
      const ended: Ended = { asks: new Set(asks), isRead: isRead ?? (() => false) };
      this.keep([...this.ends, ended]);
      if (isRead === undefined) this.awaitLane(target, ended);
    }
  }

  /** True if `take` would return any questions. */
  get isDue(): boolean {
    return this.ends.some(({ isRead }) => isRead());
  }

  /** Takes out the questions whose answers cannot come any more. Some may have been answered meanwhile. */
  take(): ReadonlySet<OpenAsk> {
    const read = this.ends.filter(({ isRead }) => isRead());
    this.keep(this.ends.filter((ended) => !read.includes(ended)));
    return new Set(read.flatMap(({ asks }) => [...asks]));
  }

  private keep(ends: readonly Ended[]): void {
    this.ends = ends;
    this.length = ends.length;
  }

  /** Returns a check of whether the lane from this actor has been read up to its present tail, or undefined if there is no lane. */
  private markOf(actor: number): (() => boolean) | undefined {
    const lane = lanesOf(this.inputs).find(({ index }) => index === actor);
    const memory = lane?.control.buffer;
    if (lane === undefined || !(memory instanceof SharedArrayBuffer)) return undefined;
    const tail = laneView(memory).tail();
    return () => ((lane.head - tail) | 0) >= 0;
  }

  /**
   * The lane for an actor's first answer may still be in transit. The main thread posts that lane before it publishes the actor's
   * termination, and this thread reads its port between two turns of the event loop, so waiting two turns is enough.
   */
  private awaitLane(actor: number, ended: Ended): void {
    const look = (): void => {
      ended.isRead = this.markOf(actor) ?? (() => true);
      this.soon();
    };
    setImmediate(() => setImmediate(look));
  }
}
