/**
 * Passes deadlines on. While an actor handles a question, everything that it asks others has at
 * most the time that is left for that question. This holds in the step that receives the question
 * and in the steps that handle the answers, until the question is answered.
 */
import type { ReplyTo } from '../actor.ts';

/** The time that a question leaves for the questions that are asked on its behalf. */
export type Allowance = {
  /** Monotonic milliseconds. */
  readonly dueMs: number;
  /** The question has been answered, so nothing is asked on its behalf any more. */
  over: boolean;
};

export class Deadlines {
  /**
   * Deadline of the question that is being handled, monotonic milliseconds; 0 when there is none.
   */
  dueMs = 0;
  private question: ReplyTo<unknown> | undefined;
  private inherited: Allowance | undefined;
  private readonly allowances = new WeakMap<ReplyTo<unknown>, Allowance>();
  /**
   * False until this actor asks something on behalf of a question. Most actors never do, and this
   * saves them a lookup for each answer.
   */
  private passesOn = false;

  /** Called before a step that handles no question. */
  clear(): void {
    this.dueMs = 0;
    this.question = undefined;
    this.inherited = undefined;
  }

  /** Called before a step that continues the work on an earlier question. */
  inherit(allowance: Allowance | undefined): void {
    this.dueMs = 0;
    this.question = undefined;
    this.inherited = allowance;
  }

  /** Called before a step that handles a question. `handle` is then called with the question's reply address. */
  begin(dueMs: number): void {
    this.dueMs = dueMs;
    this.inherited = undefined;
  }

  handle(question: ReplyTo<unknown> | undefined): void {
    this.question = question;
  }

  /** Returns the allowance of the question that the current step works on, or undefined if there is none. */
  current(): Allowance | undefined {
    if (this.inherited !== undefined) return this.inherited.over ? undefined : this.inherited;
    if (this.dueMs === 0 || this.question === undefined) return undefined;
    this.inherited = { dueMs: this.dueMs, over: false };
    this.allowances.set(this.question, this.inherited);
    this.passesOn = true;
    return this.inherited;
  }

  answered(to: ReplyTo<unknown>): void {
    if (to === this.question) {
      this.dueMs = 0;
      this.question = undefined;
    }
    if (!this.passesOn) return;
    const allowance = this.allowances.get(to);
    if (allowance !== undefined) allowance.over = true;
  }
}
