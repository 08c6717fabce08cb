/** The actors that have been asked to drain, and the callers that wait for their end. */
import type { Member } from './member.ts';

export class Drains {
  private readonly ends = new WeakMap<Member, PromiseWithResolvers<void>>();
  private readonly declined = new WeakSet<Member>();

  /** Resolves when the actor has stopped itself or crashed. */
  wait(member: Member): Promise<void> {
    const ended = this.ends.get(member) ?? Promise.withResolvers<void>();
    this.ends.set(member, ended);
    this.declined.delete(member);
    return ended.promise;
  }

  /** Notes that the actor has no drain, or sleeps. It runs on until it is closed, and the drains of others may need it. */
  decline(member: Member): void {
    this.declined.add(member);
  }

  /** Whether the actor has been asked to drain and has not declined. Its permanent stop always follows. */
  has(member: Member): boolean {
    return this.ends.has(member) && !this.declined.has(member);
  }

  /** Ends the wait for this actor. Returns false if it was not asked to drain. */
  end(member: Member): boolean {
    this.ends.get(member)?.resolve();
    return this.ends.has(member);
  }
}
