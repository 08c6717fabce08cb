/**
 * Translates the addresses in messages between nodes. A path of the initial tree means the same everywhere. The path of a child that
 * was started at run time leaves its node as a reference (references.ts), and becomes a path again when it comes back.
 */
import type { Field } from '#native/lanes/fields.ts';
import { newLru, peek, touch } from '#proto/lru.ts';
import type { Address } from '../actor.ts';
import { type ActorPlace, isAtOrBelow, parentOf } from '../system/directory.ts';
import { branchOf, type Reference, referenceIn, wireFormOf, withBranches } from './references.ts';

/** How many addresses of ended children are remembered. An older one travels as a plain path. */
export const ENDED_MAX = 16_384;

/** The proxies for the children of one node (proxies.ts). */
type Importer = {
  mailboxOf(name: string, reference: Reference): Reference['mailbox'];
  add(address: Address, reference: Reference): void;
  pending(name: string, reference: Reference): Promise<void> | undefined;
};

export type Imported = {
  readonly fields: object;
  /** The addresses must not be passed on before these have resolved. */
  readonly pending: readonly Promise<void>[];
};

export class Addresses {
  /** By the name of the other node. */
  readonly importers = new Map<string, Importer>();
  private readonly me: string;
  /** The children of this node, by the name and branch of each address that leads to them. */
  private readonly running = new Map<string, Reference>();
  private readonly ended = newLru<string, Reference>();

  constructor(me: string) {
    this.me = me;
  }

  /** Called with places that have been taken or vacated. */
  learn(places: readonly ActorPlace[]): void {
    for (const { actor, path: own, origin = '', startId, mailbox, vacant } of places) {
      if (startId === undefined) continue;
      for (let path = own; isAtOrBelow(origin, path); path = parentOf(path)) {
        const [key, reference] = [`${actor} .${path}`, { node: this.me, path, startId }];
        if (vacant) this.bury(key, reference);
        else this.running.set(key, { ...reference, mailbox });
      }
    }
  }

  exported(layout: Field<unknown>, fields: object): object {
    return withBranches(layout, fields, ({ name, branch }) => {
      const key = `${name} ${branch}`;
      const own = this.running.get(key) ?? peek(this.ended, key);
      if (own !== undefined) return wireFormOf(own);
      const other = referenceIn(branch);
      if (other === undefined) return branch;
      const mailbox = this.importers.get(other.node)?.mailboxOf(name, other);
      return wireFormOf({ ...other, mailbox });
    }) as object;
  }

  /** `layout` is that of this release. A message that has waited for its proxies adds none, because they may have ended meanwhile. */
  imported(layout: Field<unknown>, given: object, hasWaited: boolean): Imported {
    const pending: Promise<void>[] = [];
    const fields = withBranches(layout, given, (address) => {
      const reference = referenceIn(address.branch);
      if (reference === undefined) return address.branch;
      if (reference.node === this.me) return this.returned(address.name, reference);
      const importer = this.importers.get(reference.node);
      if (!hasWaited) importer?.add(address, reference);
      const seating = importer?.pending(address.name, reference);
      if (seating !== undefined) pending.push(seating);
      return branchOf(reference);
    }) as object;
    return { fields, pending };
  }

  /** A reference to an own child stays one, which finds nobody, if a namesake has taken the path. */
  private returned(name: string, reference: Reference): string {
    const { startId } = this.running.get(`${name} .${reference.path}`) ?? reference;
    return startId === reference.startId ? `.${reference.path}` : branchOf(reference);
  }

  private bury(key: string, reference: Reference): void {
    const { running, ended } = this;
    if (running.get(key)?.startId === reference.startId) running.delete(key);
    touch(ended, key, reference, ENDED_MAX);
  }
}
