/** Runs the openings and closings of each actor one at a time. */
export class Turns {
  /** The latest pending operation on each actor. */
  readonly latest = new Map<number, Promise<unknown>>();

  /** Runs `work` after the pending operations on this actor, or at once if there are none. */
  run(actor: number, work: () => Promise<void>): Promise<void> {
    const before = this.latest.get(actor);
    const mine = before === undefined ? work() : before.then(work, work);
    this.latest.set(actor, mine);
    const over = (): void => {
      if (this.latest.get(actor) === mine) this.latest.delete(actor);
    };
    mine.then(over, over);
    return mine;
  }
}
