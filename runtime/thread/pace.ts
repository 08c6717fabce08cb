/**
 * Adapts the batching of a thread: the longer a step takes, the fewer messages it handles in a row, and the sooner their effects are
 * published.
 */

/** The most messages handled from one lane before the next lane gets its turn. */
const QUANTUM = 64;
/** The quantum used until the duration of a step is known. */
const QUANTUM_FIRST = 16;
/** The time limit of a quantum when steps are slow. Timers and an actor's own messages wait for at most a few such turns. */
export const TURN_MS = 1;

export class Pace {
  quantum = QUANTUM_FIRST;
  /** The number of steps whose output is published together. */
  publishEvery = 1;
  private stepUs = 20;

  /** The estimate rises only gradually, because a single pass may look slow after an interruption. */
  learn(handled: number, elapsedMs: number): void {
    if (handled === 0) return;
    const us = (elapsedMs * 1000) / handled;
    this.stepUs = us < this.stepUs ? us : this.stepUs + (us - this.stepUs) / 8;
    this.quantum = Math.max(1, Math.min(QUANTUM, Math.floor((TURN_MS * 1000) / this.stepUs)));
    const { stepUs } = this;
    this.publishEvery = stepUs < 0.5 ? 64 : stepUs < 2 ? 16 : stepUs < 20 ? 4 : 1;
  }
}
