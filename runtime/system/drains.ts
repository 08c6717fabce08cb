/** The actors that have been asked to drain, and the callers that wait for their end. */
import type { Member } from './member.ts';

export class Drains {
  private readonly ends = new WeakMap<Member, PromiseWithResolvers<void>>();

  /** Resolves when the actor has stopped itself or crashed. */
  wait(member: Member): Promise<void> {
    const ended = this.ends.get(member) ?? Promise.withResolvers<void>();
    this.ends.set(member, ended);
    return ended.promise;
  }

  /** Whether the actor has been asked to drain. Its permanent stop always follows. */
  has(member: Member): boolean {
    return this.ends.has(member);
  }

  /** Ends the wait for this actor. Returns false if it was not asked to drain. */
  end(member: Member): boolean {
    this.ends.get(member)?.resolve();
    return this.ends.has(member);
  }
}
