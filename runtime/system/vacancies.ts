/** Places in shared memory whose actors have terminated permanently. Each is reused as soon as nothing refers to it. */
import { giveUpMemory } from '#native/lanes/ballast.ts';
import type { Member } from './member.ts';
import type { Population } from './population.ts';
import { tellAll } from './threads.ts';

/** How often it is tried again to free places whose last messages nobody has read yet. */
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

  /** These are not in the tree any more. Resolves when the threads know that. */
  async add(members: readonly Member[]): Promise<void> {
    await this.population.announce(members).catch((error: Error) => this.warn(error.message));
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

  /** Frees their places and returns true when everybody has read their last messages and confirmed their deliveries. */
  private async part(members: readonly Member[]): Promise<boolean> {
    const { population } = this;
    const { links, census } = population;
    const actors = new Set(members.map((m) => m.place.index));
    if (!links.isReadOf(actors)) return false;
    // First, because a thread that begins meanwhile is given all lanes and is not asked.
    links.drop(actors);
    const answers = await tellAll(population.threads(), (control) => control.part([...actors]));
    if (answers.includes(false)) return false;
    links.drop(actors); // Those of which the main thread has heard only now.
    for (const { metrics } of members) giveUpMemory(metrics);
    census.release(members, new Set(population.threads().map(({ index }) => index)));
    return true;
  }
}
