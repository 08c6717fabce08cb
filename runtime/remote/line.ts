/**
 * The connection to another node: whether it is reachable, and which actors run there. The two nodes first agree on a session. When
 * one loses the other or restarts, the session ends on both sides, together with everything in flight, and the other node's actors
 * count as terminated with the reason `unreachable`.
 */
import type { EndReason } from '#native/lanes/register.ts';
import type { Declaration, ReplyTo } from '../actor.ts';
import { Backlogs } from '../mailbox/backlogs.ts';
import type { Mailbox } from '../mailbox/mailbox.ts';
import type { Message } from '../mailbox/message.ts';
import { CAUSE } from '../trace/ring.ts';
import { Debts } from './debts.ts';
import { type Compare, leadOf } from './disagreements.ts';
import { ExportedChildren } from './exported-children.ts';
import { Guests } from './guests.ts';
import { type Hello, helloOf, newSession } from './hello.ts';
import { LargeAnswers } from './large-answers.ts';
import { Leftovers } from './leftovers.ts';
import { Loads } from './loads.ts';
import { FRAME_BYTES, HEADER_BYTES, HELLO, ITEMS, Outgoing } from './outgoing.ts';
import { Overdraft } from './overdraft.ts';
import { Proxies } from './proxies.ts';
import { LAYOUT, RECORDS_BYTES_MAX } from './records.ts';
import { Relay } from './relay.ts';
import { Roster } from './roster.ts';
import type { Stage } from './stage.ts';
import { type StandIn, standInOf } from './stand-in.ts';
import { Successions } from './successions.ts';
import { Terminations } from './terminations.ts';
import { Travellers } from './travellers.ts';
import type { Way } from './way.ts';
import { FIRST_GUEST, type Item, isReference, itemsFrom, jsonOf } from './wire.ts';

export class Line implements Way {
  readonly name: string;
  readonly stage: Stage;
  private readonly write: (frame: Uint8Array) => void;
  private readonly compare: Compare;
  private session = newSession();
  private theirs = 0;
  private leadMs = 0;
  isUp = false;
  wasUp = false;
  private roster: Roster;
  /** The version of the peer's record layout. */
  private layout = 0;
  private hearsNoRoom = false;
  private takesGuests = false;
  knowsReferences = false;
  hearsReturns = false;
  private reported: Hello['loads'];
  readonly mailboxes = new Map<number, Mailbox>();
  readonly standIns = new Map<number, StandIn>();
  private readonly successions: Successions;
  readonly outbox: Outgoing;
  readonly debts = new Debts((item) => this.outbox.post(this.proxies.addressed(item)));
  readonly credit: Overdraft;
  readonly terminations: Terminations;
  private readonly relay: Relay;
  private readonly leftovers: Leftovers;
  readonly loads: Loads;
  private readonly guests: Guests;
  readonly answers: LargeAnswers;
  readonly proxies: Proxies;
  readonly children: ExportedChildren;
  readonly travellers: Travellers;
  private next = 1;
  /** The number of frames read in this session. */
  private read = 0;
  /** The peer has violated the protocol, and its connection has not been closed yet. */
  private isRefused = false;

  constructor(name: string, stage: Stage, write: (frame: Uint8Array) => void, compare: Compare) {
    this.name = name;
    this.stage = stage;
    this.write = write;
    this.compare = compare;
    this.outbox = new Outgoing(write, () => this.relay.sent());
    this.terminations = new Terminations(stage, this);
    this.successions = new Successions(stage, this);
    this.roster = new Roster(name, stage, []);
    this.leftovers = new Leftovers(stage);
    this.answers = new LargeAnswers(name, stage);
    this.credit = new Overdraft(this, stage, this.mailboxes);
    this.loads = new Loads(stage, (item) => this.send(item));
    this.guests = new Guests(name, stage, this);
    this.travellers = new Travellers(stage, (item) => this.send(item));
    this.proxies = new Proxies(stage, this);
    this.children = new ExportedChildren(stage, this);
    this.relay = new Relay(stage, this, FRAME_BYTES + RECORDS_BYTES_MAX);
  }

  // ---- the session

  /** Called when the connection to the peer opens or closes. */
  connected(isConnected: boolean): void {
    if (isConnected) return this.greet();
    this.lose();
    this.theirs = 0;
  }

  /** Throws on a protocol violation. That closes the connection, and the peer begins a new session. */
  receive(frame: Uint8Array): void {
    const isRefused = this.isRefused && frame[0] !== HELLO;
    this.isRefused = false;
    if (isRefused) throw new RangeError('an earlier message could not be read');
    try {
      this.hear(frame);
    } catch (error) {
      this.blame(error as Error);
      throw error;
    }
  }

  private blame({ message }: Error): void {
    this.stage.log(
      'error',
      `${this.name} has violated the protocol, and its connection is closed: ${message}`,
    );
  }

  private hear(frame: Uint8Array): void {
    const view = new DataView(frame.buffer, frame.byteOffset, frame.length);
    if (frame[0] === HELLO) {
      const hello = JSON.parse(Buffer.from(frame.subarray(1)).toString()) as Hello;
      this.leadMs = leadOf(hello);
      this.met(hello);
      if (this.isUp) this.compare(hello, this.roster.misfits());
      return;
    }
    if (frame[0] !== ITEMS || !this.isUp || view.getUint32(1) !== this.session) return;
    // A broken stream may have lost or duplicated a frame. The sender notices the break and begins a new session, whose greeting
    // follows the frames that were still queued.
    if (view.getUint32(5) !== this.read) return;
    this.read = (this.read + 1) >>> 0; // It wraps around as the number in the header does.
    for (const item of itemsFrom(frame, HEADER_BYTES, view)) this.take(item);
  }

  /** `wanted`: the places of our actors whose layouts the other side has asked for. */
  greet(wanted: readonly number[] = [], waits?: Hello['waits']): void {
    const { stage, session, theirs: known, leadMs, roster } = this;
    const hello = helloOf(stage, { session, known, leadMs, waits, wants: roster.wants() }, wanted);
    this.write(Buffer.concat([Buffer.from([HELLO]), Buffer.from(jsonOf(hello))]));
  }

  private met(hello: Hello): void {
    const { session, known, layout, hearsNoRoom, loads, actors, wants, layouts } = hello;
    if (session !== this.theirs) {
      this.lose();
      this.roster = new Roster(this.name, this.stage, actors);
      this.theirs = session;
      this.layout = layout;
      this.hearsNoRoom = hearsNoRoom === true;
      this.takesGuests = hello.takesGuests === true;
      this.knowsReferences = hello.knowsReferences === true;
      this.hearsReturns = hello.hearsReturns === true;
      this.reported = loads;
    }
    this.roster.learn(layouts);
    if (known === this.session && this.isUp && wants.length === 0) return;
    this.greet(wants);
    // By the time a node is up, it has sent all layouts that the peer requested, so no item reaches a peer that is not up.
    if (known !== this.session || this.isUp || this.roster.wants().length > 0) return;
    this.isUp = true;
    this.wasUp = true;
    this.outbox.begin(this.theirs);
    this.read = 0;
    this.begin();
  }

  private begin(): void {
    const { stage } = this;
    this.leftovers.end();
    this.credit.reset();
    this.travellers.begin(this.takesGuests);
    const standIns = stage.standInsOf(this.name);
    const reported = this.reported?.map((place) => this.roster.numbers[place] ?? -1);
    this.loads.begin(reported?.filter((index) => standIns.includes(index)));
    for (const index of standIns) {
      const fault = this.roster.faultOf(index);
      if (fault === undefined) this.rise(index);
      else {
        stage.log('error', fault);
        stage.miss(index);
      }
    }
    this.terminations.begin();
    this.children.begin();
    this.proxies.begin();
    stage.log('info', `${this.name} is reached`);
  }

  private lose(): void {
    if (!this.isUp) return;
    this.isUp = false;
    this.session = newSession();
    this.outbox.clear();
    this.credit.reset();
    this.loads.end();
    this.terminations.lose();
    this.guests.lose();
    for (const mailbox of this.mailboxes.values()) this.stage.pauses.cutShort(mailbox);
    this.successions.lose();
    const program = this.isRefused ? -1 : this.stage.programOf(this.name);
    for (const [index, mailbox] of this.mailboxes) {
      this.debts.forget(index);
      this.answers.forget(index);
      if (index === program) this.leftovers.passOn(mailbox);
      else this.leftovers.drop(mailbox);
    }
    this.mailboxes.clear();
    this.stage.log('warn', `${this.name} is unreachable`);
  }

  // ---- the actors of the other node

  /** The stand-in of the peer's program, during a session. */
  get program(): Mailbox | undefined {
    return this.mailboxes.get(this.stage.programOf(this.name));
  }

  rise(index: number, before?: StandIn): Mailbox {
    const standIn = standInOf(this.stage.actorOf(index), index, this, before?.said);
    this.standIns.set(index, standIn);
    const mailbox = this.stage.rise(index, standIn.actor);
    standIn.bind(mailbox);
    if (index === this.stage.programOf(this.name)) mailbox.backlogs = new Backlogs(mailbox);
    const isAlike = this.layout === LAYOUT && this.layoutOf(index) === undefined;
    if (isAlike) mailbox.relay = this.relay.out(index);
    this.mailboxes.set(index, mailbox);
    return mailbox;
  }

  /** The peer's declaration of one of its actors, if it differs from the one here. */
  private layoutOf(actor: number): Declaration | undefined {
    return this.roster.layoutOf(actor) ?? this.proxies.layoutOf(actor);
  }

  isDelivering(to: number): boolean {
    const delivers = (index: number) => this.standIns.get(index)!.said.get(to)?.isOpen;
    return this.mailboxes.keys().some(delivers) || this.guests.isDelivering(to);
  }

  left(index: number, item: Item): void {
    this.successions.left(index, item);
  }

  private take(item: Item): void {
    if (item.what === 'lookup') return this.children.lookUp(item);
    const isSaid = ['tell', 'records', 'ask', 'deliver'].includes(item.what);
    const isOfChild = !isSaid && isReference(item.from);
    const isToChild = isReference(item.to);
    const from = isOfChild ? this.proxies.placeOf(item.from) : this.roster.senderOf(item);
    const to = isToChild ? item.to : (this.roster.numbers[item.to] ?? -1);
    if (isSaid && to < 0) return; // This node has no such actor.
    if (isToChild && !this.children.isOpen(to)) return this.children.drop(item);
    if (isSaid) this.credit.admit(to, item);
    const mailbox = this.mailboxes.get(from);
    if (item.what === 'load') return this.loads.heard(from, item);
    if (mailbox === undefined) {
      if (this.successions.take(from, item)) return;
      if (!this.guests.take(item, to) && isSaid) this.taken(to, item);
      return;
    }
    const { trace } = item;
    const cause = CAUSE.message;
    switch (item.what) {
      case 'taken':
        if (this.debts.repaid(from, item.n)) this.stage.listen(mailbox);
        return;
      case 'found':
        return this.proxies.found(item, mailbox);
      case 'records':
        return this.relay.in(mailbox, item, to);
      case 'tell':
      case 'ask':
      case 'deliver':
        return mailbox.own({ message: { kind: '\0say', item, to } as Message, trace, cause });
      default:
        // A program ends only with its session, so such a report is damaged.
        if (item.what === 'ended' && mailbox === this.program) return;
        if (isOfChild && item.what === 'ended' && item.n === 1)
          return this.proxies.ended(from, item);
        return this.answers.heard(item.to >= FIRST_GUEST ? item : { ...item, to }, mailbox);
    }
  }

  // ---- what stand-ins need

  /** Ends the session after the current step. The rest of its items are ignored, and the next frame closes the connection. */
  refuse(fault: RangeError): void {
    queueMicrotask(() => {
      if (!this.isUp) return;
      this.blame(fault);
      this.isRefused = true;
      this.lose();
    });
  }

  taken(to: number, item: Item): void {
    this.loads.passed(to, item);
    this.credit.taken(to, item);
  }

  send(item: Item, costs = 0): void {
    if (!this.isUp || (item.what === 'no-room' && !this.hearsNoRoom)) return;
    if (item.what === 'give-up') this.debts.withdraw(item.n);
    if (costs > 0 || item.what === 'answer') this.terminations.precede(item);
    if (costs > 0) {
      this.loads.sent(item);
      if (!this.debts.spend(item, costs)) this.stage.ignore(this.mailboxes.get(item.to)!);
    } else if (item.what === 'answer') {
      const { length } = item.body; // Posting may free the body.
      this.debts.answer(item);
      this.answers.sent(length, this.mailboxes.get(item.to));
    } else this.outbox.post(item);
  }

  ended(actor: number, reason: EndReason | undefined): boolean {
    return (isReference(actor) ? this.children : this.terminations).ended(actor, reason);
  }

  asks(question: ReplyTo<unknown>, via: number): void {
    this.terminations.asks(question, via);
  }

  here(actor: number): ReturnType<Stage['addressOf']> {
    return isReference(actor) ? this.children.addressOf(actor) : this.stage.addressOf(actor);
  }

  exported(...message: Parameters<Way['exported']>): object {
    return this.knowsReferences ? this.stage.addresses.exported(...message) : message[1];
  }

  /** For an actor that runs on the peer, this returns the peer's declaration. */
  declarationOf(actor: number): Declaration {
    if (isReference(actor)) return this.children.declarationOf(actor);
    return this.layoutOf(actor) ?? this.stage.declarationOf(actor);
  }

  number(): number {
    return this.next++;
  }

  deliverer(actor: number): number | undefined {
    return this.travellers.numberOf(actor);
  }
}
