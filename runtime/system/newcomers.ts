/** Actors that were added at run time and have not started yet, and the callers that wait for them. */
import type { Member } from './member.ts';

type Waiting = { readonly began: () => void; readonly fail: (error: Error) => void };

export class Newcomers {
  /** In start order. */
  private readonly waiting = new Map<Member, Waiting>();
  /** The waiting actors whose modules are not loaded yet. */
  private readonly loading = new Set<Member>();

  /** Resolves when all of these actors have started, and rejects when one fails. */
  add(members: readonly Member[]): Promise<void> {
    return new Promise((done, fail) => {
      let left = members.length;
      const began = (): void => {
        left--;
        if (left === 0) done();
      };
      for (const member of members) {
        this.waiting.set(member, { began, fail });
        this.loading.add(member);
      }
    });
  }

  loaded(members: readonly Member[]): void {
    for (const member of members) this.loading.delete(member);
  }

  has(member: Member): boolean {
    return this.waiting.has(member);
  }

  /** Actors that were added together start one after the other. */
  mayBegin(member: Member): boolean {
    if (this.loading.has(member)) return false;
    const { origin } = member.place;
    const next = [...this.waiting.keys()].find((other) => other.place.origin === origin);
    return !this.has(member) || next === member;
  }

  began(member: Member): void {
    this.waiting.get(member)?.began();
    this.waiting.delete(member);
  }

  /** Rejects the actor's pending start. Returns false if the actor has started before. */
  fail(member: Member, error: Error): boolean {
    this.waiting.get(member)?.fail(error);
    return this.has(member);
  }

  /** Rejects and removes the pending starts of these actors. */
  forget(members: readonly Member[]): void {
    for (const member of members) {
      this.fail(member, new Error(`${member.place.path} was stopped while it started`));
      this.waiting.delete(member);
      this.loading.delete(member);
    }
  }

  close(): void {
    for (const { fail } of this.waiting.values()) fail(new Error('the system is stopping'));
  }
}
