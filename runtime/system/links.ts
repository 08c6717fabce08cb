/**
 * The lanes of a system, as the main thread knows them. They are created before the first start from each actor's `sends`, and later
 * by actors that learn of new addresses. They belong to the supervisor, so they survive the crash of either end.
 */
import { giveUpMemory } from '#native/lanes/ballast.ts';
import { laneView, residentBytes } from '#native/lanes/lane-memory.ts';
import { KIND_MASK } from '#native/lanes/record.ts';
import type { Register } from '#native/lanes/register.ts';
import type { SlabArena } from '#native/lanes/slab.ts';
import { openSweep, type Sweep } from '#native/lanes/sweep.ts';
import type { Wakers } from '#native/lanes/wakers.ts';
import { oncePer } from '#proto/once-per.ts';
import type { Laid } from './laying.ts';
import type { Link, Sending, ServiceTable } from './thread.ts';

/** Counts the unread records of a lane that are neither questions, answers nor deliveries. Nobody may read it meanwhile. */
const toldIn = ({ memory }: Link): number => {
  const { words, unread } = laneView(memory);
  let count = 0;
  for (const { offset } of unread()) if (words[offset + 1]! <= KIND_MASK) count++;
  return count;
};

/** The list is replaced at each change, and metrics need the lanes of every actor. */
const byReceiver = oncePer((all: readonly Link[]) => Map.groupBy(all, ({ to }) => to));

export class Links {
  all: readonly Link[] = [];
  services: ServiceTable = { memory: new SharedArrayBuffer(4), offers: [] };
  readonly sweep: Sweep;
  /** Lanes with unread messages have been dropped since the last sweep, and with them references to slabs. */
  hasDropped = false;
  /** The memory of all lanes, for the sweep. */
  private readonly memories: SharedArrayBuffer[] = [];

  private readonly register: Register;

  constructor(arena: SlabArena, wakers: Wakers, register: Register) {
    this.register = register;
    this.sweep = openSweep(arena, this.memories, wakers);
  }

  lay({ links, services }: Laid): void {
    this.services = services;
    this.all = links;
    for (const link of links) if (!link.answersOnly) this.register.senders(link.to, 1);
    this.renew();
  }

  /** Whether all messages from these actors have been read, except those whose receiver has ended permanently. */
  isReadOf(actors: ReadonlySet<number>): boolean {
    return this.all.every(({ from, to, memory }) => {
      if (!actors.has(from) || this.register.life(to) === 'gone') return true;
      const lane = laneView(memory);
      return lane.tail() === lane.cursor();
    });
  }

  to(actor: number): readonly Link[] {
    return byReceiver(this.all).get(actor) ?? [];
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
    const others = this.all.filter(({ from, to }) => from !== link.from || to !== link.to);
    this.all = [...others, link];
    this.renew();
  }

  /** Drops the lanes and services of actors that have ended permanently, so that their places can be reused. */
  drop(actors: ReadonlySet<number>): void {
    const isOver = ({ from, to }: Link): boolean => actors.has(from) || actors.has(to);
    for (const link of this.all) {
      if (!isOver(link)) continue;
      if (!link.answersOnly) this.register.senders(link.to, -1);
      const lane = laneView(link.memory);
      if (lane.written() !== lane.cursor()) this.hasDropped = true;
      giveUpMemory(link.memory, residentBytes(link.memory));
    }
    if (this.all.some(isOver)) this.all = this.all.filter((link) => !isOver(link));
    const registered = new Int32Array(this.services.memory);
    const offers = this.services.offers.map((offer, k) => {
      if (!actors.has(offer.actor)) return offer;
      Atomics.store(registered, k, 0);
      return { service: '', actor: -1 };
    });
    this.services = { ...this.services, offers };
    this.renew();
  }

  private renew(): void {
    this.memories.splice(0, this.memories.length, ...this.all.map((link) => link.memory));
  }
}
