/** Places in shared memory whose actors have terminated permanently. Each is reused as soon as nothing refers to it. */
import { giveUpMemory } from '#native/lanes/ballast.ts';
import type { Member } from './member.ts';
import type { Population } from './population.ts';
import { tellAll } from './threads.ts';

/** The interval between attempts to free places whose last messages are still unread. */
const RELEASE_MS = 1000;

export class Vacancies {
  private readonly population: Population;
  private readonly warn: (text: string) => void;
  private readonly waiting: (readonly Member[])[] = [];
  private timer: NodeJS.Timeout | undefined;

  constructor(population: Population, warn: (text: string) => void) {
    this.population = population;
    this.warn = warn;
  }

  /** Queues the places of actors that have left the tree. Resolves when all threads have been notified. */
  async add(members: readonly Member[]): Promise<void> {
    const { population } = this;
    await Promise.all([
      population.announce(members),
      // Threads report new lanes as events. A lane with unread messages must be known here before the places are freed.
      tellAll(population.threads(), (_, thread) => thread.eventsRead()),
    ]).catch((error: Error) => this.warn(error.message));
    this.waiting.push(members);
    await this.release();
  }

  close(): void {
    clearTimeout(this.timer);
  }

  private async release(): Promise<void> {
    const left: (readonly Member[])[] = [];
    for (const members of this.waiting.splice(0)) {
      const isFree = await this.part(members).catch((error: Error) => {
        this.warn(error.message);
        return false;
      });
      if (!isFree) left.push(members);
    }
    this.waiting.push(...left);
    clearTimeout(this.timer);
    if (this.waiting.length === 0) return;
    this.timer = setTimeout(() => void this.release(), RELEASE_MS).unref();
  }

  /** Frees these actors' places and returns true, if their last messages have been read and their deliveries confirmed. */
  private async part(members: readonly Member[]): Promise<boolean> {
    const { population } = this;
    const { links, census } = population;
    const actors = new Set(members.map((m) => m.place.index));
    if (!links.isReadOf(actors)) return false;
    // Drop the lanes first, because a thread that starts meanwhile receives all lanes but not the `part` call.
    links.drop(actors);
    const answers = await tellAll(population.threads(), (control) => control.part([...actors]));
    if (answers.includes(false)) return false;
    links.drop(actors); // Drops the lanes that were reported to the main thread meanwhile.
    for (const { metrics } of members) giveUpMemory(metrics);
    census.release(members, new Set(population.threads().map(({ index }) => index)));
    return true;
  }
}
