/**
 * Actors that another node has started at run time, and that deliver to actors here (travellers.ts). Deliveries are numbered for
 * each sender, so each guest needs a stand-in and a place, which the main thread assigns at its first delivery. The place outlives a
 * session, as that of any stand-in does, so a repeated delivery is recognised.
 */
import type { Mailbox } from '../mailbox/mailbox.ts';
import { CAUSE } from '../trace/ring.ts';
import type { Stage } from './stage.ts';
import { type Own, plainItem, standInOf, type Way } from './stand-in.ts';
import { FIRST_GUEST, GUEST, type Item, PROGRAM } from './wire.ts';

/** Several times as many as a node can run: those of its last session and those that are leaving count, too. */
const NAMED_MAX = 4096;
const PATH = /^[a-z][a-z0-9.-]{0,32767}$/;

type Guest = {
  readonly number: number;
  readonly series: number;
  readonly path: string;
  /** It has been named in this session. */
  isNamed: boolean;
  place: number | 'none' | 'asked';
  /** Of its stand-in, while that lives. */
  mailbox: Mailbox | undefined;
  /** What has come before it had a place, and for whom. */
  readonly waiting: [item: Item, to: number][];
};

export class Guests {
  private readonly node: string;
  private readonly stage: Stage;
  private readonly way: Way;
  private readonly byNumber = new Map<number, Guest>();
  /** The log has said that there are no places, and nobody has got one since. */
  private isFull = false;

  constructor(node: string, stage: Stage, way: Way) {
    this.node = node;
    this.stage = stage;
    this.way = way;
  }

  /** Takes an item whose sender has no stand-in in the tree. False when it is not that of a guest. */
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

  /** The session is over. What is not confirmed comes again in the next one. */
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

  /** To wait for a place would use up the room that other senders have at the same receivers. */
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
      // All that it sends is what has become of its deliveries.
      send: (item) => way.send({ ...item, to: guest.number }),
      left: () => queueMicrotask(() => this.dismiss(guest)),
      taken: (to, item) => way.taken(to, item),
      here: (actor) => way.here(actor),
      declarationOf: (actor) => way.declarationOf(actor),
      number: () => way.number(),
      deliverer: (actor) => way.deliverer(actor),
      ended: (actor, reason) => way.ended(actor, reason),
      refuse: (fault) => way.refuse(fault),
    });
    const mailbox = stage.rise(place, standIn.actor);
    standIn.bind(mailbox);
    return mailbox;
  }

  private dismiss(guest: Guest): void {
    const { number, place } = guest;
    if (this.byNumber.get(number) === guest) this.byNumber.delete(number);
    guest.place = 'none';
    if (typeof place === 'number') this.stage.dismissGuest(place);
  }
}
