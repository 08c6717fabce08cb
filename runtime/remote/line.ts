/**
 * One node as another one sees it: whether it can be reached, and which actors run there. The two agree on a session first.
 * When one of them loses the other, or begins anew, the session is over on both sides, and with it whatever was under way:
 * the actors of the other node have ended for everybody here, as `unreachable`.
 */
import type { EndReason } from '#native/lanes/register.ts';
import type { Declaration } from '../actor.ts';
import type { Mailbox } from '../mailbox/mailbox.ts';
import type { Message } from '../mailbox/message.ts';
import { CAUSE } from '../trace/ring.ts';
import type { Outbox } from './attention.ts';
import { KEPT_BYTES } from './frames.ts';
import { LAYOUT, RECORDS_BYTES_MAX } from './records.ts';
import { Relay } from './relay.ts';
import { NOW, type Stage } from './stage.ts';
import { plainItem, type StandIn, standInOf, type Way } from './stand-in.ts';
import {
  costOf,
  fingerprintOf,
  ITEMS_MAX,
  type Item,
  itemsFrom,
  itemsTo,
  misfit,
  PROGRAM,
} from './wire.ts';

/** What may be under way to one actor, and one message more: so much memory it may take up on the other side. */
const GRANTED_BYTES = 1 << 20;
/** So much is taken before the other side hears of it: word of each message would cost as much as the message. */
const TOLD_BYTES = GRANTED_BYTES / 8;
/** A frame has no more than this, unless one item does. */
const FRAME_BYTES = 1 << 18;
const [HELLO, ITEMS] = [0, 1];
/** Before the items: what the frame is, the session, and its number in that. */
const HEADER_BYTES = 9;
const REASONS: readonly EndReason[] = ['shutdown', 'normal', 'halt', 'crash', 'unreachable'];

type Hello = {
  readonly session: number;
  /** The session of the other side that this one knows. */
  readonly known: number;
  /** How it lays out records (records.ts). */
  readonly layout: number;
  /** Those that run there have a fingerprint. */
  readonly actors: readonly { readonly path: string; readonly fingerprint?: string }[];
  /** The places of actors whose fingerprint differs from the one here: their layouts are wanted. */
  readonly wants: readonly number[];
  readonly layouts: readonly (readonly [place: number, declaration: Declaration])[];
};

const newSession = (): number => 1 + Math.floor(Math.random() * 0xfffffffe);

export class Line implements Way, Outbox {
  readonly name: string;
  private readonly stage: Stage;
  /** Its memory is used again afterwards. */
  private readonly write: (frame: Uint8Array) => void;
  private session = newSession();
  private theirs = 0;
  isUp = false;
  private actors: Hello['actors'] = [];
  /** Of records there. */
  private layout = 0;
  /** By their place there: the layouts that are not as here. */
  private readonly layouts = new Map<number, Declaration>();
  /** By their place there, the actors as they are numbered here; and the other way round. */
  private numbers: readonly number[] = [];
  private readonly places = new Map<number, number>();
  private readonly mailboxes = new Map<number, Mailbox>();
  private readonly standIns = new Map<number, StandIn>();
  /** Bytes under way to each of their actors; and those that wait here for each of ours. */
  private readonly owed = new Map<number, number>();
  private readonly waiting = new Map<number, number>();
  /** Taken by each of ours, and not told yet. */
  private readonly untold = new Map<number, number>();
  private outbox: Item[] = [];
  private outboxBytes = 0;
  /** There is a question or an answer in the outbox. */
  private isAwaited = false;
  private readonly relay: Relay;
  private readonly leave = (): void => this.flush();
  private readonly frame = new Uint8Array(KEPT_BYTES);
  private readonly frameView = new DataView(this.frame.buffer);
  private next = 1;
  /** Frames of this session, written and read. */
  private written = 0;
  private read = 0;
  /** What the other side has said cannot be, and its connection has not ended yet. */
  private isRefused = false;

  constructor(name: string, stage: Stage, write: (frame: Uint8Array) => void) {
    this.name = name;
    this.stage = stage;
    this.write = write;
    this.relay = new Relay(stage, this, FRAME_BYTES + RECORDS_BYTES_MAX);
  }

  // ---- the session

  /** The other node can be written to, or no more. */
  connected(isConnected: boolean): void {
    if (isConnected) return this.greet();
    this.lose();
    this.theirs = 0;
  }

  /** Throws for what cannot be: that ends the connection, and the other side begins a new session. */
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
    this.stage.log('error', `${this.name} sends what cannot be, its connection ends: ${message}`);
  }

  private hear(frame: Uint8Array): void {
    const view = new DataView(frame.buffer, frame.byteOffset, frame.length);
    if (frame[0] === HELLO) {
      return this.met(JSON.parse(Buffer.from(frame.subarray(1)).toString()) as Hello);
    }
    if (frame[0] !== ITEMS || !this.isUp || view.getUint32(1) !== this.session) return;
    // A stream that broke may have lost one or sent it twice. Its writer knows and begins a new session, whose greeting
    // comes behind what was still to be sent.
    if (view.getUint32(5) !== this.read) return;
    this.read++;
    for (const item of itemsFrom(frame, HEADER_BYTES, view)) this.take(item);
  }

  /** `wanted`: the places of our actors whose layouts the other side has asked for. */
  private greet(wanted: readonly number[] = []): void {
    const { stage, session, theirs: known } = this;
    const actors = stage
      .actors()
      .map(({ path, declaration }) =>
        declaration === undefined ? { path } : { path, fingerprint: fingerprintOf(declaration) },
      );
    const layouts = wanted.map((place) => [place, stage.declarationOf(place)] as const);
    const wants = this.wants();
    const hello: Hello = { session, known, layout: LAYOUT, actors, wants, layouts };
    this.write(Buffer.concat([Buffer.from([HELLO]), Buffer.from(JSON.stringify(hello))]));
  }

  private wants(): readonly number[] {
    return this.actors.flatMap(({ fingerprint }, place) => {
      const index = this.numbers[place]!;
      if (fingerprint === undefined || index < 0 || this.layouts.has(place)) return [];
      if (this.stage.residents().includes(index)) return []; // it runs here, whatever they say
      return fingerprint === fingerprintOf(this.stage.declarationOf(index)) ? [] : [place];
    });
  }

  private met({ session, known, layout, actors, wants, layouts }: Hello): void {
    if (session !== this.theirs) {
      this.lose();
      this.learn(actors);
      this.theirs = session;
      this.layout = layout;
    }
    const wanted = this.wants();
    for (const [place, declaration] of layouts) {
      if (wanted.includes(place)) this.layouts.set(place, declaration);
    }
    if (known === this.session && this.isUp && wants.length === 0) return;
    this.greet(wants);
    // Whoever is up has told the other side all that it wanted: so nothing is sent to one that is not.
    if (known !== this.session || this.isUp || this.wants().length > 0) return;
    this.isUp = true;
    this.written = 0;
    this.read = 0;
    this.begin();
  }

  private learn(actors: Hello['actors']): void {
    this.numbers = actors.map(({ path }) => this.stage.indexOf(path, this.name));
    this.actors = actors;
    this.layouts.clear();
    this.places.clear();
    this.numbers.forEach((index, place) => void this.places.set(index, place));
  }

  private begin(): void {
    const { stage } = this;
    for (const index of stage.standInsOf(this.name)) {
      const fault = this.faultOf(index);
      if (fault === undefined) this.rise(index);
      else stage.log('error', fault);
    }
    const own = this.mailboxes.get(stage.programOf(this.name));
    for (const actor of stage.residents())
      own?.watches.add([actor], { kind: '\0ended', actor } as Message);
    stage.log('info', `${this.name} is reached`);
  }

  private faultOf(index: number): string | undefined {
    if (index === this.stage.programOf(this.name)) return undefined;
    const path = this.stage.pathOf(index);
    const place = this.places.get(index) ?? -1;
    if (this.actors[place]?.fingerprint === undefined) return `${this.name} runs no ${path}`;
    const theirs = this.layouts.get(place);
    const fault = theirs && misfit(this.stage.declarationOf(index), theirs);
    return fault && `${path} on ${this.name} is of a release that does not fit: ${fault}`;
  }

  private lose(): void {
    if (!this.isUp) return;
    this.isUp = false;
    this.session = newSession();
    this.empty();
    this.waiting.clear();
    this.untold.clear();
    for (const index of [...this.mailboxes.keys()]) this.fall(index, 'unreachable', false);
    this.stage.log('warn', `${this.name} is unreachable`);
  }

  // ---- the actors of the other node

  private rise(index: number, before?: StandIn): void {
    const standIn = standInOf(this.stage.actorOf(index), index, this, before?.said);
    this.standIns.set(index, standIn);
    const mailbox = this.stage.rise(index, standIn.actor);
    standIn.bind(mailbox);
    const isAlike = this.layout === LAYOUT && !this.layouts.has(this.places.get(index) ?? -1);
    if (isAlike) mailbox.relay = this.relay.out(index);
    this.mailboxes.set(index, mailbox);
    this.owed.set(index, 0);
  }

  private fall(index: number, reason: EndReason, isForGood: boolean): void {
    this.mailboxes.delete(index);
    this.stage.fall(index, reason, isForGood);
  }

  /** After the step in hand: what waits for the stand-in belongs to the next life. */
  left(index: number, { kind, n }: Item): void {
    queueMicrotask(() => {
      const mailbox = this.mailboxes.get(index);
      if (mailbox === undefined) return;
      const owed = this.owed.get(index)!;
      const isGone = n === 1;
      const unconfirmed = mailbox.deliveries.unconfirmed();
      this.fall(index, REASONS[kind] ?? 'crash', isGone);
      if (isGone) return;
      this.rise(index, this.standIns.get(index));
      this.owed.set(index, owed);
      const next = this.mailboxes.get(index)!;
      // Its own next life delivers them again, which its node takes for known: it waits for what becomes of these.
      for (const { to, n: number, message, resume } of unconfirmed) {
        next.run('deliver', () => next.fx.deliver(this.here(to), message, number, resume));
      }
      while (mailbox.local.length > 0) next.own(mailbox.local.shift());
    });
  }

  private take(item: Item): void {
    const from = item.from === PROGRAM ? this.stage.programOf(this.name) : this.numbers[item.from];
    const to = this.numbers[item.to] ?? -1;
    const isSaid = ['tell', 'records', 'ask', 'deliver'].includes(item.what);
    if (isSaid && to < 0) return; // nobody here has that name
    if (isSaid) this.admit(item, to);
    const mailbox = this.mailboxes.get(from ?? -1);
    if (from === undefined || mailbox === undefined) {
      if (isSaid) this.taken(to, item);
      return;
    }
    const { trace } = item;
    const cause = CAUSE.message;
    switch (item.what) {
      case 'taken':
        this.owed.set(from, this.owed.get(from)! - item.n);
        if (this.owed.get(from)! <= GRANTED_BYTES / 2) this.stage.listen(mailbox);
        return;
      case 'records':
        return this.relay.in(mailbox, item, to);
      case 'tell':
      case 'ask':
      case 'deliver':
        return mailbox.own({ message: { kind: '\0say', item, to } as Message, trace, cause });
      default:
        return mailbox.own({
          ...{ trace, cause: CAUSE.answer },
          message: { kind: '\0heard', item: { ...item, to } } as Message,
        });
    }
  }

  /** The other side has to keep to what it was granted: else whoever floods an actor would fill the memory here. */
  private admit(item: Item, to: number): void {
    const waiting = this.waiting.get(to) ?? 0;
    if (waiting > GRANTED_BYTES) {
      throw new RangeError(`more than ${GRANTED_BYTES} bytes wait for one actor`);
    }
    this.waiting.set(to, waiting + costOf(item));
  }

  // ---- what stand-ins need

  /** After the step in hand. Nothing more of this session is heard, and the next frame ends the connection. */
  refuse(fault: RangeError): void {
    queueMicrotask(() => {
      if (!this.isUp) return;
      this.blame(fault);
      this.isRefused = true;
      this.lose();
    });
  }

  taken(to: number, item: Item): void {
    const n = costOf(item);
    this.waiting.set(to, (this.waiting.get(to) ?? n) - n);
    const untold = (this.untold.get(to) ?? 0) + n;
    this.untold.set(to, untold < TOLD_BYTES ? untold : 0);
    if (untold >= TOLD_BYTES) this.send(plainItem('taken', to, { n: untold }));
  }

  send(item: Item, costs = 0): void {
    if (!this.isUp) return;
    if (costs > 0) {
      const owed = this.owed.get(item.to)! + costs;
      this.owed.set(item.to, owed);
      if (owed > GRANTED_BYTES) this.stage.ignore(this.mailboxes.get(item.to)!);
    }
    if (this.outbox.length === 0) void NOW.then(this.leave);
    this.outbox.push(item);
    if (item.what === 'ask' || item.what === 'answer') this.isAwaited = true;
    this.outboxBytes += item.body.length;
    if (this.outbox.length === ITEMS_MAX || this.outboxBytes >= FRAME_BYTES) this.flush();
  }

  ended(actor: number, reason: EndReason | undefined): void {
    const isGone = this.stage.isGone(actor);
    const kind = REASONS.indexOf(reason ?? 'crash');
    // A node that stops may start again: what others deliver has to wait for that, as after a crash of it.
    const isForGood = isGone && !this.stage.isLeaving(actor);
    this.send(plainItem('ended', actor, { kind, n: isForGood ? 1 : 0 }));
    const own = this.mailboxes.get(this.stage.programOf(this.name));
    if (!isGone) own?.watches.add([actor], { kind: '\0ended', actor } as Message);
  }

  here(actor: number): ReturnType<Stage['addressOf']> {
    return this.stage.addressOf(actor);
  }

  /** Theirs for an actor that runs there. */
  declarationOf(actor: number): Declaration {
    return this.layouts.get(this.places.get(actor) ?? -1) ?? this.stage.declarationOf(actor);
  }

  number(): number {
    return this.next++;
  }

  get isEmpty(): boolean {
    return this.outbox.length === 0;
  }

  hurry(): boolean {
    const { isAwaited } = this;
    if (isAwaited) this.flush();
    return isAwaited;
  }

  private empty(): void {
    this.outbox = [];
    this.isAwaited = false;
    this.outboxBytes = 0;
    this.relay.sent();
  }

  private flush(): void {
    if (this.outbox.length === 0) return;
    const frame = itemsTo(this.outbox, HEADER_BYTES, this.frame);
    this.empty();
    frame[0] = ITEMS;
    const isKept = frame.length <= KEPT_BYTES;
    const view = isKept ? this.frameView : new DataView(frame.buffer, frame.byteOffset);
    view.setUint32(1, this.theirs);
    view.setUint32(5, this.written++);
    this.write(frame);
  }
}
