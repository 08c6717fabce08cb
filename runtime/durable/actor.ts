/** The actor behind a durable mailbox. It accepts the messages of its receiver, and has its own core and io. */
import type { Actor, Address } from '../actor.ts';
import type { Message } from '../mailbox/message.ts';
import { hashOf, rendezvous } from '../mailbox/router.ts';
import { programPath } from '../remote/spread.ts';
import type { ActorPlace } from '../system/directory.ts';
import { coreOf } from './core.ts';
import { ioOf } from './io.ts';
import { KEEPER, type Keeping } from './keeping.ts';

/**
 * Keys stay with their member, also with one that has ended for good. Another member would take its letters for those that it has
 * confirmed, since their numbers are lower.
 */
const membersOf = (to: Address, path: string, places: readonly ActorPlace[]) => {
  const members = places
    .filter(({ pool, vacant }) => pool?.path === path && vacant === undefined)
    .toSorted((a, b) => a.member! - b.member!);
  const by = members[0]?.pool?.by;
  if (by === undefined) return undefined;
  const addresses = members.map((member): Address => ({ ...to, branch: `.${member.path}` }));
  return (message: Message): Address => {
    const key = (message as { readonly [field: string]: unknown } & Message)[by];
    return addresses[rendezvous(hashOf(key), addresses.length, () => true)]!;
  };
};

export const keeperOf = (
  { self }: Actor,
  keeping: Keeping,
  places: readonly ActorPlace[],
): Actor => {
  const to: Address = { ...self, name: keeping.actor, branch: `.${keeping.path}` };
  const pathOf = (actor: number): string => {
    const { path, origin } = places[actor]!;
    // Each node may start an actor of that name, and the deliveries of one must not pass for repetitions of another's.
    const isLocalName = origin !== undefined && keeping.writer !== undefined;
    return isLocalName ? `${programPath(keeping.writer)}.${path}` : path;
  };
  return {
    self: { name: KEEPER, declaration: self.declaration },
    core: coreOf(to, membersOf(to, keeping.path, places)),
    sends: [to],
    io: ioOf(self.declaration, keeping, pathOf),
  };
};
