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
/** The most time that an actor is given in one pass to make up for a neighbour's slow step. */
const SHARE_MAX_MS = 10;

export class Pace {
  quantum = QUANTUM_FIRST;
  /** The number of steps whose output is published together. */
  publishEvery = 1;
  private stepUs = 20;
  /** The actor with the slowest step of this pass, if that took longer than a turn. */
  private slowest: object | undefined;
  private slowestMs = TURN_MS;
  /** The same of the pass before. */
  private slow: object | undefined;
  private slowMs = TURN_MS;

  /** Notes a step that was timed by itself. */
  stepped(actor: object, elapsedMs: number): void {
    if (elapsedMs <= this.slowestMs) return;
    this.slowestMs = elapsedMs;
    this.slowest = actor;
  }

  /**
   * Whether an actor may go on beyond its quantum in this pass, because a neighbour has just taken a slow step. With one message
   * in each pass, an actor with short steps would get through no more messages than the slowest actor of its thread.
   */
  owes(actor: object): boolean {
    return this.slow !== undefined && this.slow !== actor;
  }

  /** How long such an actor may go on. */
  get shareMs(): number {
    return Math.min(this.slowMs, SHARE_MAX_MS);
  }

  private turnOver(): void {
    this.slow = this.slowest;
    this.slowMs = this.slowestMs;
    this.slowest = undefined;
    this.slowestMs = TURN_MS;
  }

  /** The estimate rises only gradually, because a single pass may look slow after an interruption. */
  learn(handled: number, elapsedMs: number): void {
    if (this.slowest !== undefined || this.slow !== undefined) this.turnOver();
    if (handled === 0) return;
    const us = (elapsedMs * 1000) / handled;
    this.stepUs = us < this.stepUs ? us : this.stepUs + (us - this.stepUs) / 8;
    this.quantum = Math.max(1, Math.min(QUANTUM, Math.floor((TURN_MS * 1000) / this.stepUs)));
    const { stepUs } = this;
    this.publishEvery = stepUs < 0.5 ? 64 : stepUs < 2 ? 16 : stepUs < 20 ? 4 : 1;
  }
}
