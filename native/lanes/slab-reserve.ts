/**
 * Decides who may use the slabs that are set aside for when all ordinary ones are taken. One backlog can hold all of those, while the
 * actors that would have to go on for it to shrink need slabs themselves. So each receiver may have one message in the reserve, like
 * the escape channel of a packet network (Duato, 1993).
 *
 * A receiver's claim names the first reserve slab of its message, and ends when that slab is freed. Nobody has to return a claim, so
 * none is lost with a thread.
 */

type Table = {
  readonly refs: Int32Array;
  readonly generations: Int32Array;
  readonly claims: Int32Array;
};

/** Slab 0 is an ordinary one, and no slab has the index 0xffff, so neither value is a claim. */
const [NONE, BARRED] = [0, -1];

export class SlabReserve {
  private readonly table: Table;
  private readonly onOpen: () => void;

  /** `onOpen` wakes the threads that wait for slabs. */
  constructor(table: Table, onOpen: () => void) {
    this.table = table;
    this.onOpen = onOpen;
  }

  isOpenTo(receiver: number): boolean {
    return receiver >= 0 && this.hasEnded(Atomics.load(this.table.claims, receiver));
  }

  /** Claims the reserve with a slab that the caller has just taken. Returns false if another sender was quicker. */
  claim(receiver: number, slab: number): boolean {
    const { claims } = this.table;
    const before = Atomics.load(claims, receiver);
    if (!this.hasEnded(before)) return false;
    return Atomics.compareExchange(claims, receiver, before, this.claimOf(slab)) === before;
  }

  /** The receiver has stopped reading, so a message to it would only use up the reserve. */
  bar(receiver: number): void {
    Atomics.store(this.table.claims, receiver, BARRED);
  }

  readmit(receiver: number): void {
    const before = Atomics.compareExchange(this.table.claims, receiver, BARRED, NONE);
    if (before === BARRED) this.onOpen();
  }

  private claimOf(slab: number): number {
    return (Atomics.load(this.table.generations, slab) << 16) | slab;
  }

  private hasEnded(claim: number): boolean {
    if (claim === NONE || claim === BARRED) return claim === NONE;
    const slab = claim & 0xffff;
    return Atomics.load(this.table.refs, slab) === 0 || this.claimOf(slab) !== claim;
  }
}
