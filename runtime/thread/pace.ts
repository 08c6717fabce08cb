/**
 * Adapts the batching of a thread: the longer a step takes, the fewer messages it handles in a row, and the sooner their effects are
 * published.
 */

/** Of one lane, before the next one gets its turn. */
const QUANTUM = 64;
/** While it is not known how long a step takes. */
const QUANTUM_FIRST = 16;
/** The same as time, where steps are long: timers, and an actor's own messages, wait for no more than a few of these. */
export const TURN_MS = 1;

export class Pace {
  quantum = QUANTUM_FIRST;
  /** What so many steps have written becomes visible together. */
  publishEvery = 1;
  private stepUs = 20;

  /** A pass that was interrupted looks long: only several of them count. */
  learn(handled: number, elapsedMs: number): void {
    if (handled === 0) return;
    const us = (elapsedMs * 1000) / handled;
    this.stepUs = us < this.stepUs ? us : this.stepUs + (us - this.stepUs) / 8;
    this.quantum = Math.max(1, Math.min(QUANTUM, Math.floor((TURN_MS * 1000) / this.stepUs)));
    const { stepUs } = this;
    this.publishEvery = stepUs < 0.5 ? 64 : stepUs < 2 ? 16 : stepUs < 20 ? 4 : 1;
  }
}
