/**
 * Questions to an actor that has ended. The register tells of an end at once, while the answer that the actor gave before may
 * still be unread. So these questions fail only when everything that it had written has been read.
 */
import type { Lane } from '#native/lanes/lane.ts';
import { laneView } from '#native/lanes/lane-memory.ts';
import type { OpenAsk } from './asks.ts';
import { lanesOf } from './unheard.ts';

type Ended = { readonly asks: ReadonlySet<OpenAsk>; isRead: () => boolean };

export class LastAnswers {
  /** For how many ends it waits. */
  length = 0;
  private ends: readonly Ended[] = [];
  private readonly inputs: Lane[];
  private readonly soon: () => void;

  constructor(inputs: Lane[], soon: () => void) {
    this.inputs = inputs;
    this.soon = soon;
  }

  /** The receivers of these have ended. Those that are known here already stay as they are. */
  add(entries: readonly OpenAsk[]): void {
    const fresh = entries.filter((entry) => !this.ends.some(({ asks }) => asks.has(entry)));
    for (const [target, asks] of Map.groupBy(fresh, ({ route }) => route.target)) {
      const isRead = this.markOf(target);
      const ended: Ended = { asks: new Set(asks), isRead: isRead ?? (() => false) };
      this.keep([...this.ends, ended]);
      if (isRead === undefined) this.awaitLane(target, ended);
    }
  }

  /** True when `take` has something. */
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

  /** Says when the lane from this actor has been read as far as it is written now. Undefined without such a lane. */
  private markOf(actor: number): (() => boolean) | undefined {
    const lane = lanesOf(this.inputs).find(({ index }) => index === actor);
    const memory = lane?.control.buffer;
    if (lane === undefined || !(memory instanceof SharedArrayBuffer)) return undefined;
    const tail = laneView(memory).tail();
    return () => ((lane.head - tail) | 0) >= 0;
  }

  /**
   * A first answer brings its lane, which the main thread has sent here before it made the end known. Between two turns of the
   * event loop the thread has read its port.
   */
  private awaitLane(actor: number, ended: Ended): void {
    const look = (): void => {
      ended.isRead = this.markOf(actor) ?? (() => true);
      this.soon();
    };
    setImmediate(() => setImmediate(look));
  }
}
