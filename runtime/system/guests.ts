/**
 * Places for actors that other nodes have started at run time, and that deliver to actors here (remote/guests.ts). These guests are
 * outside the tree and unsupervised: they end when their node says so, or with the thread of the stand-ins.
 */
import { err, ok, type Result } from '#proto/result.ts';
import { programPath } from '../remote/spread.ts';
import { GUESTS_MAX } from './census.ts';
import type { Member } from './member.ts';
import type { Population } from './population.ts';
import { Vacancies } from './vacancies.ts';

export class GuestPlaces {
  private readonly population: Population;
  private readonly vacancies: Vacancies;
  private readonly byPlace = new Map<number, Member>();

  constructor(population: Population, warn: (text: string) => void) {
    this.population = population;
    this.vacancies = new Vacancies(population, warn);
  }

  /** Resolves to the place when every thread knows it. `path` is that of the actor on its own node. */
  async seat(node: string, path: string): Promise<Result<number, string>> {
    const { population } = this;
    const program = population.census.memberAt(programPath(node));
    const guest = program && population.census.lend(program, path);
    if (guest === undefined) {
      return err(`${GUESTS_MAX} actors that other nodes have started deliver here already`);
    }
    const { index } = guest.place;
    this.byPlace.set(index, guest);
    try {
      await population.seat([guest]);
      return ok(index);
    } catch (error) {
      await this.dismiss(index);
      return err((error as Error).message);
    }
  }

  async dismiss(place: number): Promise<void> {
    const guest = this.byPlace.get(place);
    if (guest === undefined) return;
    this.byPlace.delete(place);
    this.population.end(guest, true);
    this.population.census.vacate([guest]);
    await this.vacancies.add([guest]);
  }

  /** Dismisses the guests of a dead thread. */
  bury(thread: number): void {
    for (const { place } of this.byPlace.values()) {
      if (place.thread === thread) void this.dismiss(place.index);
    }
  }

  close(): void {
    this.byPlace.clear();
    this.vacancies.close();
  }
}
