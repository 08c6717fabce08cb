/**
 * Places for actors that other nodes have started at run time: guests, which deliver to actors here (remote/guests.ts), and proxies,
 * to which actors here send (remote/proxies.ts). Both are outside the tree and unsupervised, and end when their node says so.
 */

import { err, ok, type Result } from '#proto/result.ts';
import { programPath } from '../remote/spread.ts';
import { PROXIES_MAX } from '../spec.ts';
import { GUESTS_MAX } from './census.ts';
import { loadedDeclaration, type Member } from './member.ts';
import type { Population } from './population.ts';
import type { GuestControl, Proxied } from './thread.ts';
import { Vacancies } from './vacancies.ts';

export class GuestPlaces {
  readonly population: Population;
  private readonly vacancies: Vacancies;
  private readonly byPlace = new Map<number, Member>();

  constructor(population: Population, warn: (text: string) => void) {
    this.population = population;
    this.vacancies = new Vacancies(population, warn);
  }

  /** Resolves to the place when every thread knows it. `path` is that of the actor on its own node. */
  async seat(node: string, path: string, proxy?: Proxied): Promise<Result<number, string>> {
    const { population } = this;
    const program = population.census.memberAt(programPath(node));
    const guest = program && population.census.lend(program, path, proxy);
    if (guest === undefined) {
      if (proxy) return err(`this node already reaches ${PROXIES_MAX} children of other nodes`);
      return err(`${GUESTS_MAX} actors that other nodes have started deliver here already`);
    }
    const { index } = guest.place;
    this.byPlace.set(index, guest);
    if (proxy) population.protocols.set(index, proxy.declaration);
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

  /** Dismisses the guests of a dead thread. Its proxies wait for the next one, because actors keep their addresses. */
  bury(thread: number): void {
    const { population } = this;
    for (const [index, guest] of this.byPlace) {
      if (guest.place.thread !== thread) continue;
      const stays = population.census.isProxy(index) && !population.isGone(guest);
      if (stays) population.end(guest, false);
      else void this.dismiss(index);
    }
  }

  close(): void {
    this.byPlace.clear();
    this.vacancies.close();
  }
}

/** `places` is a getter, because they are created after the threads' interface. */
export const guestControl = (places: () => GuestPlaces): GuestControl => ({
  seatGuest: (...call) => places().seat(...call),
  dismissGuest: (place) => places().dismiss(place),
  declarationOf: async (actor) => {
    const { census, protocols } = places().population;
    return loadedDeclaration(census.member(actor), protocols);
  },
  eventsRead: async (thread) => {
    const threads = places().population.threads();
    await threads.find(({ index }) => index === thread)?.eventsRead();
  },
});
