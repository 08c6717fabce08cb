/** Validates the `sends` and `offers` of an actor's module, from which the main thread creates the lanes. */
import {
  addressesIn,
  type Declaration,
  type Declared,
  type Field,
  fieldsOf,
  isDelivery,
  isQuestion,
} from '#native/lanes/fields.ts';
import { oncePer } from '#proto/once-per.ts';
import type { Actor, Address, Sends, ServiceKey } from '../actor.ts';
import { routingFault } from '../mailbox/router.ts';
import type { ActorPlace } from './directory.ts';
import type { Sending } from './thread.ts';

export const isService = (to: Address | ServiceKey): to is ServiceKey => 'service' in to;

export const sendsOf = ({ sends }: Actor, config: unknown): Sends =>
  typeof sends === 'function' ? sends(config) : sends;

/** Finds out which settings `sends` reads, by calling it with a copy whose properties record their use. */
export const settingsReadBy = ({ sends }: Actor, config: unknown): readonly string[] => {
  if (typeof sends !== 'function' || typeof config !== 'object' || config === null) return [];
  const entries = Object.entries(config);
  // A copy cannot stand in for an array, a map or an instance of a class.
  if (Object.getPrototypeOf(config) !== Object.prototype) return entries.map(([name]) => name);
  const read = new Set<string>();
  const watched = {};
  for (const [name, value] of entries) {
    const get = (): unknown => {
      read.add(name);
      return value;
    };
    Object.defineProperty(watched, name, { get, enumerable: true });
  }
  sends(watched);
  return [...read];
};

/** The names of the services that the actor uses and offers. */
export const servicesOf = (
  actor: Actor,
  config: unknown,
): { readonly uses: ReadonlySet<string>; readonly offers: ReadonlySet<string> } => ({
  uses: new Set(sendsOf(actor, config).flatMap((to) => (isService(to) ? to.service : []))),
  offers: new Set((actor.offers ?? []).map((key) => key.service)),
});

const toldIn = (declared: Declared): readonly Declaration[] =>
  Object.values(fieldsOf(declared)).flatMap(addressesIn);

/**
 * The protocols in which an actor may send to any receiver: those of the addresses in its `sends`, and those of addresses that it can
 * receive in messages.
 */
export const addresseesOf = (actor: Actor, config: unknown): ReadonlySet<Declaration> => {
  const sends = sendsOf(actor, config).map((to) => to.declaration);
  const all = new Set([...sends, ...Object.values(actor.self.declaration).flatMap(toldIn)]);
  // The loop also visits what it adds, because an address from an answer can be asked in turn.
  for (const declaration of all) {
    const answers = Object.values(declaration).flatMap((one) =>
      isQuestion(one) ? toldIn(one.answer) : [],
    );
    for (const further of answers) all.add(further);
  }
  return all;
};

/** A text that differs between two versions of an actor if they lay out any message that it receives or sends differently. */
export const layoutsOf = (actor: Actor, config: unknown): string => {
  const nameOf = (to: Address | ServiceKey): string =>
    isService(to) ? `service ${to.service}` : `${to.name} at ${to.branch}`;
  // The order of `sends` has no effect on any layout.
  const sends = sendsOf(actor, config).toSorted((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1));
  const declarations: object[] = [actor.self, ...sends].map((to) => to.declaration);
  // An address in a message may lead back to that message's own protocol, so its protocol is listed apart, and only once.
  const flat = (_: string, field: Partial<Field<unknown>> | undefined): unknown => {
    if (field?.code !== 'address') return field;
    const { name, declaration } = field.of!;
    if (!declarations.includes(declaration)) declarations.push(declaration);
    return name;
  };
  let text = '';
  for (const declaration of declarations) text += JSON.stringify(declaration, flat);
  return text;
};

/** A text for each message, which is equal in equal declarations. An address travels as a path, so its own messages are left out. */
export const shapesOf = oncePer((declaration: Declaration): readonly string[] =>
  Object.values(declaration).map((declared) =>
    JSON.stringify(declared, (_, field) => (field?.code === 'address' ? field.of.name : field)),
  ),
);

const ways = (declaration: Declaration): Pick<Sending, 'answers' | 'delivers'> => ({
  answers: Object.values(declaration).some(isQuestion),
  delivers: Object.values(declaration).some(isDelivery),
});

/** Throws a TypeError that names the actor if its protocol does not fit its offers or the routing of its pool. */
export const sendingsOf = (
  place: ActorPlace,
  actor: Actor,
  config: unknown,
): readonly Sending[] => {
  const from = place.index;
  const { declaration } = actor.self;
  const fault = place.pool === undefined ? undefined : routingFault(place.pool, declaration);
  if (fault !== undefined) throw new TypeError(`pool ${place.pool!.path}: ${fault}`);
  const offered = (actor.offers ?? []).map((key): Sending => {
    // The actor decodes messages with the layout of its own address, so messages in another layout would be misread.
    if (key.declaration !== declaration) {
      throw new TypeError(
        `${place.path} offers ${key.service}, whose messages are not those of its address ${actor.self.name}`,
      );
    }
    return { from, actor: key.service, service: 'offered', answers: false };
  });
  const sent = sendsOf(actor, config).map((to): Sending => {
    if (isService(to)) {
      return { from, actor: to.service, service: 'used', ...ways(to.declaration) };
    }
    const [kinds, shapes] = [Object.keys(to.declaration), shapesOf(to.declaration)];
    const branch = to.branch === undefined ? {} : { branch: to.branch };
    return { from, actor: to.name, ...branch, kinds, shapes, ...ways(to.declaration) };
  });
  return [...offered, ...sent];
};
