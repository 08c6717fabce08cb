/**
 * Actors that another node has started at run time, and that deliver to actors here (travellers.ts). Deliveries are numbered for
 * each sender, so each guest needs a stand-in and a place, which the main thread assigns at its first delivery. The place outlives a
 * session, as that of any stand-in does, so a repeated delivery is recognised.
 */
import type { Mailbox } from '../mailbox/mailbox.ts';
import { CAUSE } from '../trace/ring.ts';
import type { Stage } from './stage.ts';
import { type StandIn, standInOf } from './stand-in.ts';
import type { Own, Way } from './way.ts';
import { FIRST_GUEST, GUEST, type Item, PROGRAM, plainItem } from './wire.ts';

/** This is several times what a node can run, because guests from its last session and departing guests count too. */
const NAMED_MAX = 4096;
const PATH = /^[a-z][a-z0-9.-]{0,32767}$/;

type Guest = {
  readonly number: number;
  readonly series: number;
  readonly path: string;
  /** The peer has announced this guest in the current session. */
  isNamed: boolean;
  place: number | 'none' | 'asked';
  /** The mailbox of the guest's stand-in, while the stand-in is running. */
  mailbox: Mailbox | undefined;
  said?: StandIn['said'];
  /** Items that arrived before the guest had a place, with their receivers. */
  readonly waiting: [item: Item, to: number][];
};

export class Guests {
  private readonly node: string;
  private readonly stage: Stage;
  private readonly way: Way;
  private readonly byNumber = new Map<number, Guest>();
  /** The lack of places has been logged, and no guest has been given a place since. */
  private isFull = false;

  constructor(node: string, stage: Stage, way: Way) {
    this.node = node;
    this.stage = stage;
    this.way = way;
  }

  /** Handles an item whose sender has no stand-in in the tree. Returns false if it is not from a guest. */
  take(item: Item, to: number): boolean {
    if (item.what === 'guest') {
      if (item.kind === GUEST.named) this.name(item);
      else for (const guest of this.byNumber.values()) if (!guest.isNamed) this.dismiss(guest);
      return true;
    }
    const guest = this.byNumber.get(item.from);
    const isEnd = item.what === 'ended' && item.n === 1;
    if (!guest?.isNamed || !(isEnd || item.what === 'deliver')) return false;
    guest.waiting.push([item, to]);
    if (guest.place === 'none' && isEnd) this.dismiss(guest);
    else if (guest.place === 'none') void this.seat(guest);
    else this.passOn(guest);
    return true;
  }

  isDelivering(to: number): boolean {
    return this.byNumber.values().some(({ mailbox, said }) => mailbox && said?.get(to)?.isOpen);
  }

  /** Ends the session. Unconfirmed deliveries are sent again in the next one. */
  lose(): void {
    for (const guest of this.byNumber.values()) {
      const { place, mailbox } = guest;
      if (mailbox !== undefined && typeof place === 'number') {
        this.stage.fall(place, 'unreachable', false);
      }
      guest.isNamed = false;
      guest.mailbox = undefined;
      guest.waiting.length = 0;
    }
  }

  private name({ from: number, n: series, body }: Item): void {
    const path = Buffer.from(body).toString();
    if (number < FIRST_GUEST || number === PROGRAM || !PATH.test(path)) {
      throw new RangeError('a damaged name of an actor');
    }
    const known = this.byNumber.get(number);
    if (known?.series === series) {
      known.isNamed = true;
      return;
    }
    if (known !== undefined) this.dismiss(known);
    if (this.byNumber.size === NAMED_MAX) throw new RangeError(`more than ${NAMED_MAX} actors`);
    this.byNumber.set(number, {
      ...{ number, series, path, isNamed: true },
      ...{ place: 'none', mailbox: undefined, waiting: [] },
    });
  }

  private async seat(guest: Guest): Promise<void> {
    guest.place = 'asked';
    const seated = await this.stage.seatGuest(this.node, guest.path);
    guest.place = seated.ok ? seated.value : 'none';
    if (this.byNumber.get(guest.number) !== guest) return this.dismiss(guest);
    if (!seated.ok) return this.refuse(guest, seated.error);
    this.isFull = false;
    this.passOn(guest);
  }

  /** Fails the guest's deliveries. Waiting for a place would use up credit that other senders to the same receivers need. */
  private refuse(guest: Guest, why: string): void {
    const { way } = this;
    if (!this.isFull) {
      this.stage.log('error', `deliveries of ${guest.path} on ${this.node} fail: ${why}`);
    }
    this.isFull = true;
    for (const [item, to] of guest.waiting.splice(0)) {
      if (item.what === 'ended') this.dismiss(guest);
      else {
        way.taken(to, item);
        way.send(plainItem('poison', to, { n: item.n, to: guest.number }));
      }
    }
  }

  private passOn(guest: Guest): void {
    if (typeof guest.place !== 'number') return;
    for (const [item, to] of guest.waiting.splice(0)) {
      const message: Own =
        item.what === 'ended' ? { kind: '\0heard', item } : { kind: '\0say', item, to };
      guest.mailbox ??= this.rise(guest, guest.place);
      guest.mailbox.own({ message, trace: item.trace, cause: CAUSE.message });
    }
  }

  private rise(guest: Guest, place: number): Mailbox {
    const { stage, way } = this;
    const standIn = standInOf(stage.actorOf(place), place, {
      // A guest's stand-in sends only the outcomes of the guest's deliveries.
      send: (item) => way.send({ ...item, to: guest.number }),
      left: () => queueMicrotask(() => this.dismiss(guest)),
      taken: (to, item) => way.taken(to, item),
      here: (actor) => way.here(actor),
      declarationOf: (actor) => way.declarationOf(actor),
      children: way.children,
      stage,
      exported: (layout, fields) => way.exported(layout, fields),
      number: () => way.number(),
      deliverer: (actor) => way.deliverer(actor),
      ended: (actor, reason) => way.ended(actor, reason),
      asks: (question, via) => way.asks(question, via),
      refuse: (fault) => way.refuse(fault),
    });
    const mailbox = stage.rise(place, standIn.actor);
    standIn.bind(mailbox);
    guest.said = standIn.said;
    return mailbox;
  }

  private dismiss(guest: Guest): void {
    const { number, place } = guest;
    if (this.byNumber.get(number) === guest) this.byNumber.delete(number);
    guest.place = 'none';
    if (typeof place === 'number') this.stage.dismissGuest(place);
  }
}
