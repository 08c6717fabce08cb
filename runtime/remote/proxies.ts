/**
 * Stand-ins for children that another node has started at run time. A child gets such a proxy when its address first arrives here, and
 * keeps it until its node reports its end. In each session the proxy looks its child up (exported-children.ts) before it sends anything.
 */
import type { Address, Declaration } from '../actor.ts';
import type { Mailbox } from '../mailbox/mailbox.ts';
import { CAUSE } from '../trace/ring.ts';
import type { Lookup } from './exported-children.ts';
import { afterPassingOn } from './leftovers.ts';
import { proxyNameOf, type Reference, referenceIn } from './references.ts';
import type { Stage } from './stage.ts';
import { endedItem } from './terminations.ts';
import type { Own, Way } from './way.ts';
import { FIRST_GUEST, FIRST_REFERENCE, type Item, jsonOf, misfit, plainItem } from './wire.ts';

type RemoteChild = {
  readonly place: number;
  /** Identifies the child in items. A place could not, because a late item would reach the next proxy in that place. */
  readonly number: number;
  readonly name: string;
  readonly reference: Reference;
  /** The child's own declaration, if it differs from the one here. */
  layout: Declaration | undefined;
};

type Peer = Pick<Way, 'send'> & {
  readonly name: string;
  readonly isUp: boolean;
  readonly knowsReferences: boolean;
  readonly mailboxes: ReadonlyMap<number, Mailbox>;
  readonly program: Mailbox | undefined;
  rise(place: number): Mailbox;
};

const keyOf = (name: string, reference: Reference): string => `${name} ${proxyNameOf(reference)}`;

export class Proxies {
  private readonly stage: Stage;
  private readonly peer: Peer;
  private readonly byKey = new Map<string, RemoteChild>();
  private readonly byPlace = new Map<number, RemoteChild>();
  private readonly byNumber = new Map<number, RemoteChild>();
  private readonly seating = new Map<string, Promise<void>>();
  private last = FIRST_REFERENCE;
  /** The lack of places has been logged, and no proxy has been given one since. */
  private isFull = false;

  constructor(stage: Stage, peer: Peer) {
    this.stage = stage;
    this.peer = peer;
  }

  /** Takes over the proxies of an earlier network thread. */
  inherit(): void {
    for (const { index, actor, path, mailbox } of this.stage.proxiesOf(this.peer.name)) {
      this.enter(index, actor, { ...referenceIn(`.${path}`)!, mailbox });
    }
  }

  /** Called when a session begins. */
  begin(): void {
    for (const child of this.byPlace.values()) this.lookUp(child);
  }

  /** Creates a proxy, unless there is one or the reference is that of an ended child. */
  add(address: Address, reference: Reference): void {
    const key = keyOf(address.name, reference);
    if (reference.mailbox === undefined || this.byKey.has(key) || this.seating.has(key)) return;
    this.seating.set(key, this.seat(address, reference));
  }

  /** Resolves when every thread can send to the new proxy. */
  pending(name: string, reference: Reference): Promise<void> | undefined {
    return this.seating.get(keyOf(name, reference));
  }

  mailboxOf(name: string, reference: Reference): Reference['mailbox'] {
    return this.byKey.get(keyOf(name, reference))?.reference.mailbox;
  }

  /** Returns -1 if the number is not in use. */
  placeOf(number: number): number {
    return this.byNumber.get(number)?.place ?? -1;
  }

  layoutOf(place: number): Declaration | undefined {
    return this.byPlace.get(place)?.layout;
  }

  /** Gives a message from a proxy the number by which the peer knows its receiver. */
  addressed(item: Item): Item {
    const child = this.byPlace.get(item.to);
    return child === undefined ? item : { ...item, to: child.number };
  }

  /** The peer has answered the lookup, so the proxy may send. Throws if the item is malformed. */
  found({ from, body }: Item, proxy: Mailbox): void {
    const child = this.byNumber.get(from);
    if (child === undefined) throw new RangeError('an answer to no lookup');
    if (body.length > 0) {
      const layout = JSON.parse(Buffer.from(body).toString()) as Declaration;
      const fault = misfit(proxy.actor.self.declaration, layout);
      if (fault !== undefined) throw new RangeError(fault);
      child.layout = layout;
      proxy.relay = undefined;
    }
    this.stage.listen(proxy);
  }

  /** Ends a proxy permanently. Its child's last tells arrive as those of the peer's program, and are passed on first. */
  ended(place: number, item: Item): void {
    const { peer, stage } = this;
    if (item.body.length > 0) {
      const who = `${this.byPlace.get(place)!.reference.path} on ${peer.name}`;
      stage.log('error', `${who} runs an incompatible release: ${Buffer.from(item.body)}`);
    }
    const message: Own = { kind: '\0heard', item };
    const own = { message, trace: undefined, cause: CAUSE.own };
    const end = (): void => peer.mailboxes.get(this.placeOf(item.from))?.own(own);
    afterPassingOn(peer.program!, end, item.to === 0 ? undefined : item.to);
  }

  /** Frees the place of a stand-in that has ended permanently, if it is a proxy. */
  dismiss(place: number): void {
    const child = this.byPlace.get(place);
    if (child === undefined) return;
    this.byPlace.delete(place);
    this.byNumber.delete(child.number);
    this.byKey.delete(keyOf(child.name, child.reference));
    this.stage.dismissProxy(place);
  }

  private async seat({ name, declaration }: Address, reference: Reference): Promise<void> {
    const { stage, peer } = this;
    const proxy = { name, declaration, mailbox: reference.mailbox! };
    const seated = await stage.seatProxy(peer.name, proxyNameOf(reference), proxy);
    this.seating.delete(keyOf(name, reference));
    if (!seated.ok && !this.isFull) {
      const address = `the address of ${reference.path} on ${peer.name}`;
      stage.log('error', `${address} finds nobody: ${seated.error}`);
    }
    this.isFull = !seated.ok;
    if (!seated.ok) return;
    const child = this.enter(seated.value, name, reference);
    if (peer.isUp) this.lookUp(child);
    else stage.miss(child.place);
  }

  private enter(place: number, name: string, reference: Reference): RemoteChild {
    do this.last = this.last + 1 === FIRST_GUEST ? FIRST_REFERENCE : this.last + 1;
    while (this.byNumber.has(this.last));
    const child = { place, number: this.last, name, reference, layout: undefined };
    this.byKey.set(keyOf(name, reference), child);
    this.byPlace.set(place, child);
    this.byNumber.set(child.number, child);
    return child;
  }

  private lookUp(child: RemoteChild): void {
    const { stage, peer } = this;
    const { place, number, name, reference } = child;
    stage.ignore(peer.rise(place));
    // Such a release has given out no references, so the node has been restarted since.
    if (!peer.knowsReferences) return this.ended(place, endedItem(number, 'shutdown', true));
    const { path, startId } = reference;
    const lookup: Lookup = { name, path, startId, declaration: stage.declarationOf(place) };
    peer.send(plainItem('lookup', 0, { to: number, body: Buffer.from(jsonOf(lookup)) }));
  }
}
