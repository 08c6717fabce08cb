/** Reports the ends of local actors to another node, each after the last messages of its actor, and their returns. */
import type { EndReason } from '#native/lanes/register.ts';
import type { ReplyTo } from '../actor.ts';
import type { Mailbox } from '../mailbox/mailbox.ts';
import type { Message } from '../mailbox/message.ts';
import type { Debts } from './debts.ts';
import type { Loads } from './loads.ts';
import type { Stage } from './stage.ts';
import type { Way } from './way.ts';
import { type Item, plainItem } from './wire.ts';

const REASONS: readonly EndReason[] = ['shutdown', 'normal', 'halt', 'crash', 'unreachable'];

export const endedItem = (actor: number, reason: EndReason, isForGood: boolean): Item =>
  plainItem('ended', actor, { kind: REASONS.indexOf(reason), n: isForGood ? 1 : 0 });

export const reasonIn = ({ kind }: Item): EndReason => REASONS[kind] ?? 'crash';

type Peer = Pick<Way, 'send'> & {
  /** The running stand-ins of its actors, and that of its program. */
  readonly mailboxes: ReadonlyMap<number, Mailbox>;
  readonly program: Mailbox | undefined;
  readonly debts: Debts;
  readonly loads: Loads;
  readonly hearsReturns: boolean;
  /** Whether the outcome of one of its deliveries to this receiver is still to be sent. */
  isDelivering(to: number): boolean;
};

export class Terminations {
  private readonly stage: Stage;
  private readonly peer: Peer;
  /** For each actor here, the incarnation before which no end remains to be reported to the peer. */
  private readonly announced = new Map<number, number>();
  /** The actors whose ends were reported as permanent. A restart of its group still brings back a transient one. */
  private readonly gone = new Set<number>();
  /** The epoch of the register in which they were last checked. */
  private epoch = -1;

  constructor(stage: Stage, peer: Peer) {
    this.stage = stage;
    this.peer = peer;
  }

  /** Called when a session begins. */
  begin(): void {
    const { stage } = this;
    for (const actor of stage.residents()) {
      const unreported = stage.isUp(actor) ? 0 : 1;
      this.announced.set(actor, Math.max(0, stage.incarnation(actor) - unreported));
      this.watch(actor);
    }
  }

  /** Called when the session ends. */
  lose(): void {
    this.gone.clear();
  }

  /** Reports returns ahead of a message, which may be from such an actor, or make its receiver send to one. */
  precede({ what, from }: Item): void {
    const { stage, gone } = this;
    if (gone.size === 0) return;
    if (what !== 'answer' && gone.has(from)) this.returned(from); // It may have ended again by now.
    if (this.epoch === stage.epoch) return;
    this.epoch = stage.epoch;
    for (const actor of gone) if (!stage.isGone(actor)) this.returned(actor);
  }

  /** See `Way.ended`. */
  ended(actor: number, reason: EndReason | undefined): boolean {
    if (this.gone.has(actor)) {
      this.returned(actor);
      return true;
    }
    const incarnation = this.stage.incarnation(actor);
    const isGone = this.stage.isGone(actor);
    if (isGone || incarnation !== this.announced.get(actor)) {
      // A stopping node may start again, so deliveries to its actors must wait, as they do after a node crash.
      const isForGood = isGone && !this.stage.isLeaving(actor);
      if (this.isEarly(actor, [actor], isForGood)) return false;
      this.announce(actor, incarnation, reason ?? 'crash', isForGood);
      if (isForGood && this.peer.hearsReturns) this.awaitReturn(actor);
    }
    if (!isGone) this.watch(actor);
    return true;
  }

  /**
   * Whether a report of the end of `to`, which consists of `actors`, would overtake its last answers or, if it has ended permanently,
   * its last messages and confirmations.
   */
  isEarly(to: number, actors: readonly number[], isForGood: boolean): boolean {
    const { stage, peer } = this;
    if (isForGood && peer.isDelivering(to)) return true;
    if (isForGood && actors.some((actor) => stage.hasUnsent(actor, peer.mailboxes))) return true;
    if ([to, ...actors].some((sender) => peer.debts.hasUnsent(sender))) return true;
    return actors.some((actor) => this.awaitingLastOf(actor).size > 0);
  }

  /** The peer drops an actor's questions when it hears of its end, so that news must precede those of the next incarnation. */
  asks({ from, incarnation }: ReplyTo<unknown>, via: number): void {
    if (incarnation <= (this.announced.get(from) ?? incarnation)) return;
    const others = this.awaitingLastOf(from);
    others.delete(via); // It has read all that came before this question.
    if (this.peer.debts.hasUnsent(from) || this.stage.hasUnsent(from, others)) return;
    this.announce(from, incarnation, this.stage.endedBy(from), false);
  }

  private watch(actor: number): void {
    this.peer.program?.watches.add([actor], { kind: '\0ended', actor } as Message);
  }

  private awaitReturn(actor: number): void {
    const { program } = this.peer;
    if (program === undefined) return;
    this.gone.add(actor);
    program.watches.addReturn(actor, { kind: '\0ended', actor } as Message);
  }

  private returned(actor: number): void {
    const { peer } = this;
    this.gone.delete(actor);
    peer.loads.report(actor);
    peer.send(plainItem('returned', actor));
    peer.program?.watches.remove([actor]);
    this.watch(actor);
  }

  private awaitingLastOf(actor: number): Map<number, Mailbox> {
    return new Map([...this.peer.mailboxes].filter(([, { asking }]) => asking.awaitsLastOf(actor)));
  }

  private announce(actor: number, next: number, reason: EndReason, isForGood: boolean): void {
    this.announced.set(actor, next);
    this.peer.loads.report(actor); // This goes first, so that no remote watcher still sees the actor as idle.
    this.peer.send(endedItem(actor, reason, isForGood));
  }
}
