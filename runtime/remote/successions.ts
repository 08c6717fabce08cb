/** Ends the stand-ins of another node's actors when that node reports their ends, and starts their next incarnations. */
import type { Mailbox } from '../mailbox/mailbox.ts';
import type { Debts } from './debts.ts';
import type { LargeAnswers } from './large-answers.ts';
import type { Proxies } from './proxies.ts';
import type { Stage } from './stage.ts';
import type { StandIn } from './stand-in.ts';
import { reasonIn } from './terminations.ts';
import type { Own, Way } from './way.ts';
import { type Item, isReference } from './wire.ts';

type Peer = Pick<Way, 'here'> & {
  readonly mailboxes: Map<number, Mailbox>;
  readonly standIns: Map<number, StandIn>;
  readonly debts: Debts;
  readonly answers: LargeAnswers;
  readonly proxies: Proxies;
  rise(index: number, before?: StandIn): Mailbox;
};

const hasReturned = ({ local }: Mailbox): boolean =>
  [...local.pushed()].some(({ message }) => {
    const own = message as Own;
    return own.kind === '\0heard' && own.item.what === 'returned';
  });

export class Successions {
  private readonly stage: Stage;
  private readonly peer: Peer;
  /** Permanent ends that wait until the askers of their actors can read the last answers. */
  private readonly leaving = new Map<number, Item>();
  /** The last stand-ins of ended actors of the initial tree, which a restart of their groups may bring back. */
  private readonly ended = new Map<number, Mailbox>();

  constructor(stage: Stage, peer: Peer) {
    this.stage = stage;
    this.peer = peer;
  }

  /** Ends the stand-in after the current step. If the remote actor restarts, queued messages go to the next incarnation. */
  left(index: number, item: Item): void {
    if (item.n !== 1) return queueMicrotask(() => this.restart(index, item));
    this.leaving.set(index, item);
    const end = () => this.leaving.get(index) === item && this.end(index, item);
    void this.stage.lanesKnown().then(end);
  }

  /** Handles the return or the credit of an actor whose stand-in has ended permanently. Returns false for any other item. */
  take(index: number, { what, n }: Item): boolean {
    const before = this.ended.get(index);
    if (before === undefined) return false;
    if (what === 'taken') this.peer.debts.repaid(index, n);
    else if (what === 'returned') {
      this.ended.delete(index);
      this.succeed(before);
    } else return false;
    return true;
  }

  /** Called when the session ends. */
  lose(): void {
    for (const [index, item] of this.leaving) this.end(index, item);
    for (const index of this.ended.keys()) this.peer.debts.forget(index);
    this.ended.clear();
  }

  private restart(index: number, item: Item): void {
    const mailbox = this.peer.mailboxes.get(index);
    if (mailbox === undefined) return;
    this.stage.fall(index, reasonIn(item), false);
    this.succeed(mailbox);
  }

  private succeed({ index, deliveries, local }: Mailbox): void {
    const { peer } = this;
    const next = peer.rise(index, peer.standIns.get(index));
    next.deliveries.missed = deliveries.missed;
    if (peer.debts.isSpent(index)) this.stage.ignore(next);
    // The restarted actor redelivers these, but its node treats them as duplicates and waits for the outcome of the originals.
    for (const { n, message, resume } of deliveries.unconfirmed()) {
      const { to } = resume as Own & { kind: '\0confirmed' };
      next.run('deliver', () => next.fx.deliver(peer.here(to), message, n, resume));
    }
    while (local.length > 0) next.own(local.shift());
  }

  private end(index: number, item: Item): void {
    const { peer } = this;
    const mailbox = peer.mailboxes.get(index)!;
    this.leaving.delete(index);
    if (hasReturned(mailbox)) return this.restart(index, item);
    peer.mailboxes.delete(index);
    this.stage.fall(index, reasonIn(item), true);
    peer.answers.forget(index);
    if (isReference(item.from)) {
      peer.standIns.delete(index);
      peer.debts.forget(index);
      peer.proxies.dismiss(index);
    } else {
      peer.debts.dropUnsent(index);
      this.ended.set(index, mailbox);
    }
  }
}
