/** Links, indexed by both of their ends. A thousand workers that each ask five actors have ten thousand. */
import { giveUpMemory } from '#native/lanes/ballast.ts';
import { residentBytes } from '#native/lanes/lane-memory.ts';
import type { Link } from './thread.ts';

/** For each actor its links, by the actor at their other end. */
type Index = (Map<number, Link> | undefined)[];

const linksIn = (index: Index, actor: number): Link[] => [...(index[actor]?.values() ?? [])];

export class LinkTable {
  private readonly bySender: Index = [];
  private readonly byReceiver: Index = [];
  private readonly links = new Set<Link>();

  constructor(links: readonly Link[] = []) {
    for (const link of links) this.set(link);
  }

  /** Links are listed in the order in which they were set, also by `from` and `to`. */
  all(): readonly Link[] {
    return [...this.links];
  }

  from(actor: number): readonly Link[] {
    return linksIn(this.bySender, actor);
  }

  to(actor: number): readonly Link[] {
    return linksIn(this.byReceiver, actor);
  }

  between(from: number, to: number): Link | undefined {
    return this.bySender[from]?.get(to);
  }

  /** Replaces the link between the same two actors, if there is one. */
  set(link: Link): void {
    const { from, to } = link;
    const known = this.between(from, to);
    if (known !== undefined) this.delete(known);
    this.links.add(link);
    this.bySender[from] = (this.bySender[from] ?? new Map()).set(to, link);
    this.byReceiver[to] = (this.byReceiver[to] ?? new Map()).set(from, link);
  }

  /** Removes the links from and to these actors, gives up their memory, and returns them. */
  drop(actors: Iterable<number>): ReadonlySet<Link> {
    const over = new Set([...actors].flatMap((actor) => [...this.from(actor), ...this.to(actor)]));
    for (const link of over) {
      this.delete(link);
      giveUpMemory(link.memory, residentBytes(link.memory));
    }
    return over;
  }

  private delete(link: Link): void {
    this.links.delete(link);
    this.bySender[link.from]!.delete(link.to);
    this.byReceiver[link.to]!.delete(link.from);
  }
}
