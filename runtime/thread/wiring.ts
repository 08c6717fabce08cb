/**
 * The lanes of a thread. The main thread creates those that are known before the first start. An actor creates any other lane itself,
 * at its first message to an actor that was started later or whose address it has received. The sender writes at once, and the
 * receiver learns of the lane through the main thread.
 */
import { type Declaration, isDelivery } from '#native/lanes/fields.ts';
import { laneBytes } from '#native/lanes/lane-memory.ts';
import { mappedMemory } from '#native/lanes/mapped-memory.ts';
import { confirmationsBytes } from '../mailbox/confirmations.ts';
import type { Mailbox } from '../mailbox/mailbox.ts';
import type { Directory } from '../mailbox/services.ts';
import { lanesOf } from '../mailbox/unheard.ts';
import type { ActorPlace } from '../system/directory.ts';
import { LinkTable } from '../system/link-table.ts';
import type { Link, ServiceTable, ThreadSetup } from '../system/thread.ts';
import { attachInput, type Lanes } from './birth.ts';
import type { Machine } from './shell.ts';

/** The default for an actor whose place has no mailbox settings. */
const MAILBOX = { depth: 4096, onFull: 'backpressure' } as const;

const partFrom = (mailbox: Mailbox, actors: readonly number[]): boolean => {
  if (mailbox.isWatching || mailbox.deliveries.pending > 0) mailbox.lives(); // Watchers must first learn that these actors have ended.
  if (!mailbox.receipts.part(actors)) return false;
  mailbox.routes.part(actors);
  mailbox.deliveries.part(actors);
  const inputs = lanesOf(mailbox.inputs);
  for (let k = inputs.length - 1; k >= 0; k--) {
    if (actors.includes(inputs[k]!.index)) inputs.splice(k, 1);
  }
  return true;
};

export class Wiring implements Lanes {
  links = new LinkTable();
  directory: Directory | undefined;
  admitted?: (places: readonly ActorPlace[]) => void;
  parted?: (actors: readonly number[]) => void;
  private readonly setup: ThreadSetup;
  private readonly machine: Machine;
  private readonly tell: (link: Link) => void;
  /** For each actor that has ended with unconfirmed deliveries, its incarnation in the register at that moment. */
  private readonly unconfirmedIn = new Map<number, number>();
  private table: ServiceTable = { memory: new SharedArrayBuffer(0), offers: [] };

  /** `tell` passes a new link on to the main thread. */
  constructor(setup: ThreadSetup, machine: Machine, tell: (link: Link) => void) {
    this.setup = setup;
    this.machine = machine;
    this.tell = tell;
  }

  connect(links: readonly Link[], table: ServiceTable): void {
    this.links = new LinkTable(links);
    this.table = table;
    const { register, wakers } = this.machine;
    const { places } = this.setup;
    this.directory = {
      places,
      table: () => this.table,
      words: new Int32Array(table.memory),
      serving: (actor) => (register.life(actor) === 'up' ? register.incarnation(actor) : -1),
      stir: () => {
        register.stir();
        for (const thread of new Set(places.map((p) => p.thread))) wakers.wake(thread);
      },
    };
  }

  admit(places: readonly ActorPlace[], mailboxes: Iterable<Mailbox>): void {
    for (const place of places) this.setup.places[place.index] = place;
    for (const { routes } of mailboxes) routes.renew();
    this.admitted?.(places);
  }

  serve(table: ServiceTable): void {
    this.table = table;
  }

  lay(from: number, to: number, declaration: Declaration | undefined): Link {
    const known = this.links.between(from, to);
    const { depth, onFull } = this.setup.places[to]!.mailbox ?? MAILBOX;
    const delivers = declaration === undefined || Object.values(declaration).some(isDelivery);
    const fresh = delivers ? new SharedArrayBuffer(confirmationsBytes) : undefined;
    const confirmed = known?.confirmed ?? fresh;
    // A mailbox's depth is shared among its senders. A new sender gets the depth divided by the current number of senders.
    const share = declaration === undefined ? 1 : this.machine.register.senders(to, 1);
    const link: Link = {
      ...{ from, to, onFull, answersOnly: declaration === undefined },
      id: known === undefined ? Math.random() : known.id,
      memory: known?.memory ?? mappedMemory(laneBytes(this.setup.laneWords)),
      depthMax: Math.max(1, Math.floor(depth / share)),
      ...(confirmed && { confirmed }),
    };
    this.links.set(link);
    this.tell(link);
    return link;
  }

  /** `mailbox` is the receiver, if it runs. */
  attach(given: Link, mailbox: Mailbox | undefined): void {
    const link = this.asKnown(given);
    this.links.set(link);
    if (mailbox !== undefined) {
      const { machine, setup } = this;
      attachInput({ machine, setup }, mailbox, link);
    }
  }

  /** Called when an actor has taken its last step. */
  left({ index, receipts }: Mailbox): void {
    if (receipts.pending === 0) return;
    this.unconfirmedIn.set(index, this.machine.register.incarnation(index));
  }

  /**
   * Called before an actor is born. Deliveries are resent once for each incarnation number. Nobody waits for a `brutal_kill` actor, so
   * it may have read those that were meant for its successor, so they are resent once more.
   */
  succeed(actor: number): void {
    const { register } = this.machine;
    if (this.unconfirmedIn.get(actor) === register.incarnation(actor)) register.repeat(actor);
    this.unconfirmedIn.delete(actor);
  }

  /** See ThreadControl. */
  part(actors: readonly number[], mailboxes: Iterable<Mailbox>): boolean {
    this.dropOffers(actors);
    let hasNone = true;
    for (const mailbox of mailboxes) {
      if (!partFrom(mailbox, actors)) hasNone = false;
    }
    if (!hasNone) return false;
    this.links.drop(actors);
    for (const actor of actors) this.unconfirmedIn.delete(actor);
    this.parted?.(actors);
    return true;
  }

  /** The offer of an actor that has left the tree would hide the providers in farther branches. */
  private dropOffers(actors: readonly number[]): void {
    const { memory, offers } = this.table;
    if (!offers.some(({ actor }) => actors.includes(actor))) return;
    const vacant = { service: '', actor: -1 };
    this.table = {
      memory,
      offers: offers.map((one) => (actors.includes(one.actor) ? vacant : one)),
    };
    this.machine.register.stir();
    this.machine.wakers.wake(this.setup.thread);
  }

  /**
   * Lanes are identified by their buffer object, but each message over a port creates a new object for the same memory. A known lane
   * arrives again when it is upgraded to carry more than answers, or when it was created on this thread.
   */
  private asKnown(link: Link): Link {
    const known = this.links.between(link.from, link.to);
    if (known === undefined || known.id !== link.id) return link;
    return link.answersOnly ? known : { ...link, memory: known.memory };
  }
}
