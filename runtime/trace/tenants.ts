/**
 * Which actor had a place at which time. A span holds only the index of a place, and is read long after its step. By then an actor
 * that was started at run time may have left its place to another.
 */
import type { ActorPlace } from '../system/directory.ts';

/** The steps of actors that have left their places earlier than these are shown under the name '?'. */
const FORMER_MAX = 16_384;

type Tenant = { readonly path: string; readonly sinceMs: number };

export class Tenants {
  /** Oldest first. Places from the start of the system have no entry. */
  private readonly byPlace = new Map<number, Tenant[]>();
  /** The place of each former tenant, in the order in which they were replaced. */
  private readonly former: number[] = [];

  /** Times are monotonic milliseconds. */
  add({ index, path }: ActorPlace, sinceMs: number): void {
    const known = this.byPlace.get(index) ?? [];
    this.byPlace.set(index, known);
    if (known.length > 0) this.former.push(index);
    known.push({ path, sinceMs });
    if (this.former.length > FORMER_MAX) this.byPlace.get(this.former.shift()!)!.shift();
  }

  /** Undefined for a place whose actor never changes. */
  pathAt(index: number, atMs: number): string | undefined {
    const known = this.byPlace.get(index);
    return known && (known.findLast(({ sinceMs }) => sinceMs <= atMs)?.path ?? '?');
  }
}
