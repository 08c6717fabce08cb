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
 * A key always maps to the same pool member, even one that has stopped permanently. Another member would mistake the key's letters
 * for duplicates, because their sequence numbers are lower than those it has confirmed.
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
    // Several nodes may start an actor with this name. The node prefix keeps their deliveries from being mistaken for duplicates.
    const isLocalName = origin !== undefined && keeping.writer !== undefined;
    return isLocalName ? `${programPath(keeping.writer)}.${path}` : path;
  };
  const firstLifeOf = (own: string): number =>
    places.find(({ path, vacant }) => path === own && !vacant)?.firstLife ?? 0;
  return {
    self: { name: KEEPER, declaration: self.declaration },
    core: coreOf(to, membersOf(to, keeping.path, places)),
    sends: [to],
    io: ioOf(self.declaration, keeping, pathOf, firstLifeOf),
    endlessCommands: ['read'],
  };
};
