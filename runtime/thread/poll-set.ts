/**
 * The mailboxes and lanes that a thread polls. Polling is fastest while there are few. Where there are many, idle lanes get a doorbell
 * instead, and an actor with only such lanes and no work of its own is dormant. So a pass costs the same beside any number of idle actors.
 */
import { BELLS, type Doorbells } from '#native/lanes/doorbells.ts';
import type { Lane } from '#native/lanes/lane.ts';
import type { Mailbox } from '../mailbox/mailbox.ts';
import { lanesOf } from '../mailbox/unheard.ts';

/** Up to this many mailboxes and lanes together are polled even if they are idle. */
const POLLED_MAX = 32;
/** The number of passes between two searches for idle lanes. */
const PASSES = 8;

/** Whether the actor needs passes although its lanes are empty. */
const hasOwnWork = ({ local, held, deliveries, asking, ending, backlogs }: Mailbox): boolean =>
  local.length + held.length + deliveries.pending + asking.waiting > 0 ||
  ending !== undefined ||
  backlogs?.isEmpty === false;

const bellOf = (lane: Lane, receiver: Mailbox): number => (lane.index + receiver.index) % BELLS;

export class PollSet {
  /** The mailboxes that a pass visits. Those that get work during a pass are appended. */
  active: Mailbox[] = [];
  private readonly dormant = new Set<Mailbox>();
  /** The dormant actors that have io or timers. */
  private readonly needingLoop = new Set<Mailbox>();
  /** The dormant actors that wait for another actor to start, answer or end. */
  private readonly watching = new Set<Mailbox>();
  /** For each bell, its lanes with their receivers. */
  private readonly byBell = new Map<number, Map<Lane, Mailbox>>();
  private readonly thread: number;
  private readonly bells: Doorbells;
  private passes = 0;
  /** The epoch of the register at the start of the last pass. */
  epoch = -1;

  constructor(thread: number, bells: Doorbells) {
    this.thread = thread;
    this.bells = bells;
  }

  /** False if a dormant actor needs the event loop. */
  get mayBlock(): boolean {
    return this.needingLoop.size === 0;
  }

  /** True if a lane that is not polled may have a message. */
  get hasRung(): boolean {
    return this.byBell.size > 0 && this.bells.hasRung(this.thread);
  }

  add(mailbox: Mailbox): void {
    this.active.push(mailbox);
  }

  remove(mailbox: Mailbox): void {
    for (const lane of lanesOf(mailbox.inputs)) this.takeBell(lane, mailbox);
    this.activate(mailbox);
    const at = this.active.indexOf(mailbox);
    if (at >= 0) this.active.splice(at, 1);
  }

  /** Returns false if the actor was not dormant. */
  activate(mailbox: Mailbox): boolean {
    if (!this.dormant.delete(mailbox)) return false;
    this.watching.delete(mailbox);
    this.needingLoop.delete(mailbox);
    mailbox.local.onPush = undefined;
    this.active.push(mailbox);
    return true;
  }

  /** Called when actors have started or ended. A dormant actor that watches nobody learns of it before its next step. */
  private beginEpoch(epoch: number): void {
    this.epoch = epoch;
    for (const mailbox of this.watching) {
      mailbox.catchUp(epoch);
      if (hasOwnWork(mailbox)) this.activate(mailbox);
    }
  }

  /** Called when the actor's `inputs` have changed. */
  rewire(mailbox: Mailbox): void {
    if (mailbox.polled === mailbox.inputs) return;
    mailbox.polled = mailbox.inputs.filter((lane) => !lane.hasBell);
    this.activate(mailbox);
  }

  /** Called when the lanes from these actors may have been removed from any `inputs`. */
  part(senders: readonly number[]): void {
    for (const lanes of this.byBell.values()) {
      for (const lane of lanes.keys()) {
        if (senders.includes(lane.index)) this.poll(lane, lanes.get(lane)!);
      }
    }
    for (const mailbox of this.active) this.rewire(mailbox);
  }

  beginPass(epoch: number): void {
    if (epoch !== this.epoch) this.beginEpoch(epoch);
    if (++this.passes === PASSES) this.shrink();
    this.answerBells();
  }

  answerBells(): void {
    if (this.hasRung) this.bells.answer(this.thread, this.hear);
  }

  private readonly hear = (bell: number): void => {
    this.byBell.get(bell)?.forEach(this.pollUnlessEmpty);
  };

  private readonly pollUnlessEmpty = (receiver: Mailbox, lane: Lane): void => {
    if (!lane.empty()) this.poll(lane, receiver);
  };

  private poll(lane: Lane, receiver: Mailbox): void {
    this.takeBell(lane, receiver);
    if (receiver.inputs.length > 0) receiver.polled.push(lane); // Otherwise its inputs are paused.
    this.activate(receiver);
  }

  private takeBell(lane: Lane, receiver: Mailbox): void {
    if (this.byBell.get(bellOf(lane, receiver))?.delete(lane)) lane.removeBell();
  }

  /** Returns false if the lane is not idle. */
  private giveBell(lane: Lane, receiver: Mailbox): boolean {
    const bell = bellOf(lane, receiver);
    if (!lane.useBellIfIdle(bell)) return false;
    this.byBell.set(bell, (this.byBell.get(bell) ?? new Map()).set(lane, receiver));
    return true;
  }

  private shrink(): void {
    this.passes = 0;
    let count = 0;
    for (const { polled } of this.active) count += 1 + polled.length;
    if (count > POLLED_MAX) this.active = this.active.filter((one) => !this.makeDormant(one));
  }

  /** Gives bells to the actor's idle lanes. Returns false if the actor still has to be polled. */
  private makeDormant(mailbox: Mailbox): boolean {
    mailbox.polled = mailbox.polled.filter((lane) => !this.giveBell(lane, mailbox));
    if (mailbox.polled.length > 0) return false;
    mailbox.catchUp(this.epoch); // It may not have had a turn in this epoch yet.
    if (hasOwnWork(mailbox) || mailbox.relieved) return false;
    mailbox.account.settle();
    mailbox.local.onPush = () => this.activate(mailbox);
    this.dormant.add(mailbox);
    if (mailbox.isWatching) this.watching.add(mailbox);
    if (!mailbox.mayBlock(Number.MAX_VALUE)) this.needingLoop.add(mailbox);
    return true;
  }
}
