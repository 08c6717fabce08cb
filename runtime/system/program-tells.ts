/**
 * A message from `system.tell` is kept here until its step has begun, so that it survives the actor's thread as a message in a lane
 * does. The actor writes its number into shared memory before that step, so none is handled twice.
 */
import type { Message } from '../mailbox/message.ts';
import { messageSize } from '../mailbox/message-size.ts';
import { Queue } from '../mailbox/queue.ts';
import type { Member } from './member.ts';
import type { Population } from './population.ts';
import { type Outgoing, WAITING_BYTES_MAX } from './program-window.ts';
import { isAlive } from './stopping.ts';
import type { Thread } from './threads.ts';

/** The limit on waiting tells per actor, including those that do not fit into its mailbox. */
const WAITING_MAX = 65_536;
/** With backpressure, callers also wait while the backlog is larger than this. */
const MAILBOX_BYTES = 256 << 20;
/** The interval for checking whether actors with waiting tells have got a new thread or have ended. */
const LOOK_MS = 20;

type Told = { readonly n: number; readonly outgoing: Outgoing };

type Backlog = {
  readonly told: Queue<Told>;
  /** The size of these messages. */
  bytes: number;
  /** Callers that wait for room. Their messages are the last ones in `told`. */
  readonly waiting: Queue<(isTaken: boolean) => void>;
  /** The thread to which all of these messages have been sent. */
  thread: Thread | undefined;
  /** Set by a shutdown, which waits until no more of these messages will be read. */
  awaited?: PromiseWithResolvers<void>;
};

/** How many of the newest messages keep their callers waiting. */
const beyondRoom = ({ spec: { mailbox } }: Member, { told, bytes }: Backlog): number =>
  bytes > MAILBOX_BYTES && mailbox.onFull === 'backpressure'
    ? told.length
    : Math.max(0, told.length - mailbox.depth);

export class ProgramTells {
  private readonly population: Population;
  private readonly unread: (member: Member, count: number) => void;
  private readonly backlogs = new Map<Member, Backlog>();
  private next = 1;
  private looking: NodeJS.Timeout | undefined;

  /** `unread` is called with the number of messages left when an actor has ended permanently. */
  constructor(population: Population, unread: (member: Member, count: number) => void) {
    this.population = population;
    this.unread = unread;
  }

  /** Resolves to true when the mailbox has room for the message, and to false when it never will. */
  async tell(member: Member, message: Message): Promise<boolean> {
    this.update(member);
    const backlog = this.backlogOf(member);
    const { depth, onFull } = member.spec.mailbox;
    const { told, waiting } = backlog;
    if (told.length >= (onFull === 'backpressure' ? WAITING_MAX : depth)) return false;
    if (backlog.bytes >= WAITING_BYTES_MAX) return false;
    const one = { n: this.next++, outgoing: this.outgoing(member, message) };
    backlog.bytes += one.outgoing.bytes;
    told.push(one);
    this.send(member, backlog, one);
    return beyondRoom(member, backlog) === 0 || new Promise((done) => waiting.push(done));
  }

  outgoing(member: Member, message: Message): Outgoing {
    const hasEnded = (): boolean => this.population.hasEnded(member);
    return { actor: member.place.index, message, bytes: messageSize(message), hasEnded };
  }

  /** The number of tells that wait for this actor. */
  count(member: Member): number {
    return this.backlogs.get(member)?.told.length ?? 0;
  }

  /**
   * Resolves when the actor has begun to handle all waiting tells, or no longer runs, because a shutdown restarts nobody. Undefined if
   * there is nothing to wait for.
   */
  begun(member: Member): Promise<void> | undefined {
    const backlog = this.backlogs.get(member);
    if (backlog === undefined || !isAlive(member)) return undefined;
    backlog.awaited ??= Promise.withResolvers();
    return backlog.awaited.promise;
  }

  /** All actors have ended, so what still waits is reported as unread. */
  end(): void {
    for (const member of this.backlogs.keys()) this.update(member);
  }

  /** Drops the tells whose steps have begun, and resends the rest if the actor has a new thread. */
  update(member: Member): void {
    const backlog = this.backlogs.get(member);
    if (backlog === undefined) return;
    const { population } = this;
    const { told, waiting } = backlog;
    const begun = population.toldUpTo(member);
    while (told.length > 0 && told.peek()!.n <= begun) backlog.bytes -= told.shift().outgoing.bytes;
    const beyond = beyondRoom(member, backlog);
    while (waiting.length > beyond) waiting.shift()(true);
    const hasEnded = population.hasEnded(member);
    if (hasEnded) {
      this.unread(member, told.length - waiting.length);
      backlog.thread?.program.pump(member.place.index);
    }
    if (hasEnded || told.length === 0) return this.close(member, backlog);
    if (!isAlive(member)) backlog.awaited?.resolve();
    const thread = population.thread(member);
    if (thread === backlog.thread) return;
    backlog.thread = thread;
    for (const one of told) this.send(member, backlog, one);
  }

  private send(member: Member, { thread }: Backlog, { n, outgoing }: Told): void {
    const update = (): void => this.update(member);
    // If the thread ends first, the message is resent to its replacement.
    void thread?.program.tell(outgoing, n).then(update, update);
  }

  private backlogOf(member: Member): Backlog {
    const known = this.backlogs.get(member);
    if (known !== undefined) return known;
    const thread = this.population.thread(member);
    const backlog: Backlog = { told: new Queue(), bytes: 0, waiting: new Queue(), thread };
    this.backlogs.set(member, backlog);
    this.looking ??= setInterval(() => {
      for (const one of this.backlogs.keys()) this.update(one);
    }, LOOK_MS);
    return backlog;
  }

  private close(member: Member, { waiting, awaited }: Backlog): void {
    awaited?.resolve();
    while (waiting.length > 0) waiting.shift()(false);
    this.backlogs.delete(member);
    if (this.backlogs.size > 0) return;
    clearInterval(this.looking);
    this.looking = undefined;
  }
}
