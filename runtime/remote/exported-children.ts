/**
 * The children of this node for which the peer has proxies (proxies.ts). Stand-ins use the peer's number for a child in place of an
 * actor's index, so a message that has waited cannot reach the next actor in the child's place. Pools are routed here.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { EndReason } from '#native/lanes/register.ts';
import type { Address, Declaration } from '../actor.ts';
import type { Mailbox } from '../mailbox/mailbox.ts';
import { PROXIES_MAX } from '../spec.ts';
import { indicesOf, resolve } from '../system/directory.ts';
import { CAUSE } from '../trace/ring.ts';
import { tellsIn } from './records.ts';
import { branchOf } from './references.ts';
import type { Stage } from './stage.ts';
import { endedItem, type Terminations } from './terminations.ts';
import type { Own, Way } from './way.ts';
import {
  costOf,
  fingerprintOf,
  type Item,
  isReference,
  jsonOf,
  misfit,
  plainItem,
} from './wire.ts';

/** The body of a `lookup` item, as JSON. `declaration` is the one with which the peer sends. */
export type Lookup = {
  readonly name: string;
  readonly path: string;
  readonly startId: string;
  readonly declaration: Declaration;
};

/** The interval for checking whether the module of a starting child has been loaded. */
const LOADING_MS = 20;
/** No name contains an `@`. */
const NOBODY: Required<Address> = { name: 'child', branch: '.@', declaration: {} };

type Child = {
  readonly lookup: Lookup;
  /** The places that its actors had at the lookup. */
  readonly actors: readonly number[];
  readonly isPool: boolean;
  /** Set once the peer may send. */
  address?: Address;
};

type Peer = Pick<Way, 'send' | 'refuse'> & {
  readonly program: Mailbox | undefined;
  readonly terminations: Terminations;
  readonly credit: { forget(to: number): void };
};

const lookupIn = ({ to, body }: Item): Lookup => {
  const lookup = JSON.parse(Buffer.from(body).toString()) as Lookup;
  const isText = [lookup.name, lookup.path, lookup.startId].every((one) => typeof one === 'string');
  if (!isText || !isReference(to)) throw new RangeError('a damaged lookup');
  return lookup;
};

export class ExportedChildren {
  private readonly stage: Stage;
  private readonly peer: Peer;
  private readonly byNumber = new Map<number, Child>();

  constructor(stage: Stage, peer: Peer) {
    this.stage = stage;
    this.peer = peer;
  }

  /** Called when a session begins. Until then, leftovers of the last one still find their receivers. */
  begin(): void {
    this.byNumber.clear();
  }

  /** Always answers with `found`, for the reason given at `drop`. If the child cannot be used, `ended` follows. Throws if the item is malformed. */
  lookUp(item: Item): void {
    const lookup = lookupIn(item);
    if (this.byNumber.has(item.to) || this.byNumber.size === PROXIES_MAX) {
      throw new RangeError('too many lookups');
    }
    // An ended child counts too, because its end must be reported after its last messages.
    const places = this.stage.places
      .filter(({ startId }) => startId === lookup.startId)
      .map(({ vacant: _, ...place }) => place);
    const found = resolve(places, '', lookup.name, `.${lookup.path}`);
    const child = { lookup, actors: indicesOf(found), isPool: found.found === 'pool' };
    this.byNumber.set(item.to, child);
    this.answer(item.to, child).catch(({ message }: Error) =>
      this.peer.refuse(new RangeError(`a damaged lookup: ${message}`)),
    );
  }

  /** Whether messages to this number are passed on. */
  isOpen(number: number): boolean {
    const child = this.byNumber.get(number);
    return child?.address !== undefined && child.actors.some((actor) => this.lives(child, actor));
  }

  /** Drops a message to an ended child, and returns its credit: the report of that end may wait for the message's blocked sender. */
  drop(item: Item): void {
    const { stage, peer } = this;
    stage.lost(peer.program!, item.to, tellsIn({ item }));
    peer.send(plainItem('taken', item.to, { n: costOf(item) }));
  }

  isPool(number: number): boolean {
    return this.byNumber.get(number)?.isPool === true;
  }

  /** The actors that receive the messages to this number, or to this index of the initial tree. */
  actorsOf(to: number): readonly number[] {
    if (!isReference(to)) return [to];
    const child = this.byNumber.get(to);
    return child?.actors.filter((actor) => this.lives(child, actor)) ?? [];
  }

  declarationOf(number: number): Declaration {
    return this.byNumber.get(number)?.address?.declaration ?? NOBODY.declaration;
  }

  /** The address of an ended child finds nobody, because a namesake may have been started. */
  addressOf(number: number): Address {
    const address = this.byNumber.get(number)?.address ?? NOBODY;
    return this.isOpen(number) ? address : { ...address, branch: NOBODY.branch };
  }

  /** The path that the receiver's stand-in has on the peer. */
  pathThere(to: number): string {
    const { stage } = this;
    if (!isReference(to)) return stage.pathOf(to);
    return branchOf({ ...this.byNumber.get(to)!.lookup, node: stage.self().name }).slice(1);
  }

  /** See `Way.ended`. */
  ended(number: number, reason: EndReason | undefined): boolean {
    const { stage, peer } = this;
    const child = this.byNumber.get(number);
    if (child === undefined) return true;
    const isOver = this.actorsOf(number).length === 0;
    const actors = child.actors.filter((at) => stage.places[at]!.startId === child.lookup.startId);
    if (peer.terminations.isEarly(number, actors, isOver)) return false;
    if (isOver) {
      const last = actors.length > 0 ? stage.endedBy(actors[0]!) : reason;
      // `to` tells the peer whose tells to wait for. No child has the place 0, which stands for all senders.
      const to = child.actors.length === 1 ? child.actors[0]! : 0;
      this.close({ ...endedItem(number, last ?? 'shutdown', true), to });
    } else {
      peer.send(endedItem(number, reason ?? 'crash', false));
      this.watch(number, child);
    }
    return true;
  }

  private lives({ lookup }: Child, actor: number): boolean {
    const { startId, vacant } = this.stage.places[actor]!;
    return startId === lookup.startId && vacant === undefined && !this.stage.isGone(actor);
  }

  private async answer(number: number, child: Child): Promise<void> {
    let declaration: Declaration | undefined;
    while (this.byNumber.get(number) === child) {
      const [actor] = this.actorsOf(number);
      if (actor === undefined) {
        this.peer.send(plainItem('found', number));
        const message: Own = { kind: '\0ended', actor: number, terminated: {} };
        return this.peer.program?.own({ message, trace: undefined, cause: CAUSE.own });
      }
      if (declaration !== undefined) return this.open(number, child, declaration);
      declaration = await this.stage.childDeclaration(actor);
      if (declaration === undefined) await delay(LOADING_MS, undefined, { ref: false });
    }
  }

  private open(number: number, child: Child, declaration: Declaration): void {
    const { name, path, declaration: theirs } = child.lookup;
    const fault = misfit(theirs, declaration);
    if (fault !== undefined) {
      this.peer.send(plainItem('found', number));
      return this.close({ ...endedItem(number, 'unreachable', true), body: Buffer.from(fault) });
    }
    child.address = { name, branch: `.${path}`, declaration };
    const isAlike = fingerprintOf(theirs) === fingerprintOf(declaration);
    const body = Buffer.from(isAlike ? '' : jsonOf(declaration));
    this.peer.send(plainItem('found', number, { body }));
    this.watch(number, child);
  }

  private watch(number: number, { actors, isPool }: Child): void {
    const message = { kind: '\0ended', actor: number };
    this.peer.program?.watches.add(actors, message, isPool);
  }

  private close(ended: Item): void {
    this.byNumber.delete(ended.from);
    this.peer.credit.forget(ended.from);
    this.peer.send(ended);
  }
}
