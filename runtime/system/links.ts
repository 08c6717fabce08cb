/**
 * The lanes of a system, as the main thread knows them. They are created before the first start from each actor's `sends`, and later
 * by actors that learn of new addresses. They belong to the supervisor, so they survive the crash of either end.
 */
import { Lane } from '#native/lanes/lane.ts';
import { laneView } from '#native/lanes/lane-memory.ts';
import { KIND_MASK, type StepSpan } from '#native/lanes/record.ts';
import type { Register } from '#native/lanes/register.ts';
import type { SlabArena } from '#native/lanes/slab.ts';
import { openSweep, type Sweep } from '#native/lanes/sweep.ts';
import type { Wakers } from '#native/lanes/wakers.ts';
import type { ActorPlace } from './directory.ts';
import type { Laid } from './laying.ts';
import { LinkTable } from './link-table.ts';
import type { Link, Sending, ServiceTable } from './thread.ts';

/** Counts the unread records of a lane that are neither questions, answers nor deliveries. Nobody may read it meanwhile. */
const toldIn = ({ memory }: Link): number => {
  const { words, unread } = laneView(memory);
  let count = 0;
  for (const { offset } of unread()) if (words[offset + 1]! <= KIND_MASK) count++;
  return count;
};

/** The threads that look into a lane: its receiver's, and the network's if it reports that receiver's backlog to other nodes. */
export const readersOf = ({ to }: Link, places: readonly ActorPlace[]): ReadonlySet<number> => {
  const { thread, pool } = places[to]!;
  const isReported = pool?.route === 'least-loaded';
  const standIn = isReported ? places.find(({ at }) => at !== undefined) : undefined;
  return new Set([thread, standIn?.thread ?? thread]);
};

export class Links {
  services: ServiceTable = { memory: new SharedArrayBuffer(4), offers: [] };
  readonly sweep: Sweep;
  /** Lanes with unread messages have been dropped since the last sweep, and with them references to slabs. */
  hasDropped = false;
  private table = new LinkTable();
  private readonly register: Register;
  private readonly wakers: Wakers;

  constructor(arena: SlabArena, wakers: Wakers, register: Register) {
    this.register = register;
    this.wakers = wakers;
    this.sweep = openSweep(arena, () => this.table.all().map((link) => link.memory), wakers);
  }

  lay({ links, services }: Laid): void {
    this.services = services;
    this.table = new LinkTable(links);
    for (const link of links) if (!link.answersOnly) this.register.senders(link.to, 1);
  }

  /** Whether all messages from these actors have been read, except those whose receiver has ended permanently. */
  isReadOf(actors: ReadonlySet<number>): boolean {
    return [...actors]
      .flatMap((actor) => this.table.from(actor))
      .every(({ to, memory }) => {
        if (this.register.life(to) === 'gone') return true;
        const lane = laneView(memory);
        return lane.tail() === lane.cursor();
      });
  }

  /**
   * Publishes what the completed steps of a dead thread's actor have written, because it may have no successor to do so. The caller
   * must then ring all bells and wake all threads, so the lanes need not know their receivers.
   */
  publishCompleted({ index, thread }: ActorPlace, broken: StepSpan | undefined): void {
    for (const { memory } of this.table.from(index)) {
      const { written, tail } = laneView(memory);
      if (written() === tail()) continue;
      new Lane(memory, { index, from: thread, to: thread }, this.wakers).resume(broken);
    }
  }

  to(actor: number): readonly Link[] {
    return this.table.to(actor);
  }

  /** The lanes of a thread's actors. Those to `least-loaded` pools are added, because their backlog is reported to other nodes. */
  neededBy(thread: number, places: readonly ActorPlace[]): readonly Link[] {
    return this.table.all().filter(({ from, to }) => {
      const [sender, receiver] = [places[from]!, places[to]!];
      const isOwn = sender.thread === thread || receiver.thread === thread;
      return isOwn || receiver.pool?.route === 'least-loaded';
    });
  }

  /** Counts the unread messages in an actor's lanes. Answers are not counted singly: a lane that holds only answers counts as one. */
  depthAt(actor: number): number {
    return this.to(actor).reduce((count, { memory }) => {
      const lane = laneView(memory);
      return count + Math.max(lane.depth(), lane.tail() === lane.cursor() ? 0 : 1);
    }, 0);
  }

  /** Counts the tells that an ended actor has left unread in its lanes. */
  toldTo(actor: number): number {
    return this.to(actor).reduce((count, link) => count + toldIn(link), 0);
  }

  /** Adds the services of actors started at run time. The table keeps its memory, which has spare room for them. */
  offer(sendings: readonly Sending[]): void {
    const offers = [...this.services.offers];
    for (const { actor: service, from: actor } of sendings) {
      const free = offers.findIndex((offer) => offer.actor < 0);
      offers.splice(free < 0 ? offers.length : free, 1, { service, actor });
    }
    if (offers.length * 4 > this.services.memory.byteLength) {
      throw new RangeError('too many services are offered');
    }
    this.services = { ...this.services, offers };
  }

  /** Records a lane that an actor has created, or has upgraded to carry more than answers. */
  add(link: Link): void {
    this.table.set(link);
  }

  /** Drops the lanes and services of actors that have ended permanently, so that their places can be reused. */
  drop(actors: ReadonlySet<number>): void {
    for (const link of this.table.drop(actors)) {
      if (!link.answersOnly) this.register.senders(link.to, -1);
      const lane = laneView(link.memory);
      if (lane.written() !== lane.cursor()) this.hasDropped = true;
    }
    const registered = new Int32Array(this.services.memory);
    const offers = this.services.offers.map((offer, k) => {
      if (!actors.has(offer.actor)) return offer;
      Atomics.store(registered, k, 0);
      return { service: '', actor: -1 };
    });
    this.services = { ...this.services, offers };
  }
}
