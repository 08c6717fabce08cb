/** Places in shared memory whose actors have terminated permanently. Each is reused as soon as nothing refers to it. */
import { giveUpMemory } from '#native/lanes/ballast.ts';
import type { Member } from './member.ts';
import type { Population } from './population.ts';
import { tellAll } from './threads.ts';

/** The interval between attempts to free places whose last messages are still unread. */
const RELEASE_MS = 1000;

/** The actors that have left the tree together. */
type Child = readonly Member[];

const placesOf = (members: readonly Member[]): ReadonlySet<number> =>
  new Set(members.map((m) => m.place.index));

export class Vacancies {
  private readonly population: Population;
  private readonly warn: (text: string) => void;
  private readonly waiting: Child[] = [];
  /** The children of which the threads will be notified next. */
  private batch: { readonly children: Child[]; readonly notified: Promise<void> } | undefined;
  /** Settles when the latest batch is over. */
  private latest: Promise<unknown> = Promise.resolve();
  private timer: NodeJS.Timeout | undefined;

  constructor(population: Population, warn: (text: string) => void) {
    this.population = population;
    this.warn = warn;
  }

  /**
   * Queues the places of actors that have left the tree. Resolves when all threads have been notified. That takes three calls to
   * every thread, which are shared with all actors that are added while the calls for earlier ones are under way.
   */
  add(members: readonly Member[]): Promise<void> {
    if (this.batch === undefined) {
      const children: Child[] = [];
      const notified = this.latest.then(() => {
        this.batch = undefined;
        return this.notify(children);
      });
      this.batch = { children, notified };
      this.latest = Promise.allSettled([notified]);
    }
    this.batch.children.push(members);
    return this.batch.notified;
  }

  close(): void {
    clearTimeout(this.timer);
  }

  private async notify(children: readonly Child[]): Promise<void> {
    const { population } = this;
    await Promise.all([
      population.announce(children.flat()),
      // Threads report new lanes as events. A lane with unread messages must be known here before the places are freed.
      tellAll(population.threads(), (_, thread) => thread.eventsRead()),
    ]).catch((error: Error) => this.warn(error.message));
    const read = children.filter((members) => population.links.isReadOf(placesOf(members)));
    // If a thread still needs one of these children, the others must not wait for it, so each is then tried alone.
    const freed = new Set(read.length > 1 && (await this.frees(read.flat())) ? read : []);
    this.waiting.push(...children.filter((members) => !freed.has(members)));
    await this.release();
  }

  private async release(): Promise<void> {
    const left: Child[] = [];
    for (const members of this.waiting.splice(0)) {
      if (!(await this.frees(members))) left.push(members);
    }
    this.waiting.push(...left);
    clearTimeout(this.timer);
    if (this.waiting.length === 0) return;
    this.timer = setTimeout(() => void this.release(), RELEASE_MS).unref();
  }

  private frees(members: readonly Member[]): Promise<boolean> {
    return this.part(members).catch((error: Error) => {
      this.warn(error.message);
      return false;
    });
  }

  /** Frees these actors' places and returns true, if their last messages have been read and their deliveries confirmed. */
  private async part(members: readonly Member[]): Promise<boolean> {
    const { population } = this;
    const { links, census } = population;
    const actors = placesOf(members);
    if (!links.isReadOf(actors)) return false;
    // Drop the lanes first, because a thread that starts meanwhile receives its lanes but not the `part` call.
    links.drop(actors);
    const answers = await tellAll(population.threads(), (control) => control.part([...actors]));
    if (answers.includes(false)) return false;
    links.drop(actors); // Drops the lanes that were reported to the main thread meanwhile.
    for (const { metrics } of members) giveUpMemory(metrics);
    census.release(members, new Set(population.threads().map(({ index }) => index)));
    return true;
  }
}
