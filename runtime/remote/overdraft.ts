/**
 * Returns credit to the peer, early if need be. All senders on the peer share a receiver's credit. If one sender's stand-in waits for
 * a full mailbox, its messages to other receivers wait behind, and may hold all of their credit. Those receivers would then hear from
 * nobody, which is a deadlock if the full mailbox depends on them. So an idle receiver gets that credit back in advance.
 */
import type { Mailbox } from '../mailbox/mailbox.ts';
import { Credit } from './credit.ts';
import type { Stage } from './stage.ts';
import type { Own, Way } from './way.ts';
import { costOf, type Item, plainItem } from './wire.ts';

/** The bound on the waiting messages of one node whose credit has been returned. */
const OVERDRAFT_BYTES = 128 << 20;
const LOOK_MS = 10;

type Peer = Pick<Way, 'send'> & {
  readonly name: string;
  readonly children: { actorsOf(to: number): readonly number[] };
};

export class Overdraft {
  private readonly peer: Peer;
  private readonly stage: Stage;
  private readonly standIns: ReadonlyMap<number, Mailbox>;
  private credit = new Credit();
  private readonly advanced = new Set<Item>();
  private bytes = 0;
  private hasWarned = false;
  private looking: NodeJS.Timeout | undefined;

  constructor(peer: Peer, stage: Stage, standIns: ReadonlyMap<number, Mailbox>) {
    this.peer = peer;
    this.stage = stage;
    this.standIns = standIns;
  }

  /** Called when a session begins or ends. */
  reset(): void {
    this.credit = new Credit();
    this.advanced.clear();
    this.bytes = 0;
  }

  /** Throws if the peer exceeds its credit. */
  admit(to: number, item: Item): void {
    if (this.credit.admit(to, costOf(item))) this.lookSoon();
  }

  /** The message has been passed on to its receiver. */
  taken(to: number, item: Item): void {
    if (this.bytes > 0 && this.advanced.delete(item)) this.bytes -= costOf(item);
    else this.repay(to, item);
  }

  /** Returns all credit of an ended child. */
  forget(to: number): void {
    this.peer.send(plainItem('taken', to, { n: this.credit.forget(to) }));
  }

  /** The actors for which the peer may be out of credit. */
  short(): readonly number[] {
    return this.credit.short();
  }

  private repay(to: number, item: Item): void {
    const n = this.credit.taken(to, costOf(item));
    if (n > 0) this.peer.send(plainItem('taken', to, { n }));
  }

  private lookSoon(): void {
    this.looking ??= setTimeout(() => this.look(), LOOK_MS).unref();
  }

  private look(): void {
    this.looking = undefined;
    if (this.bytes === 0) this.hasWarned = false;
    const short = this.credit.short();
    if (short.length > 0) this.lookSoon();
    const blocked = [...this.standIns.values()].filter(({ held }) => held.length > 0);
    // A receiver only looks idle if a message for it waits for a slab.
    const isIdle = (to: number): boolean =>
      this.stage.workOf(to) === 0 && blocked.every(({ held }) => held.first()!.receiver !== to);
    for (const to of blocked.length > 0 ? short : []) {
      if (!this.peer.children.actorsOf(to).every(isIdle)) continue;
      for (const standIn of blocked) this.advance(standIn, to);
    }
  }

  private advance(standIn: Mailbox, to: number): void {
    if (this.bytes >= OVERDRAFT_BYTES) return this.warn(standIn);
    for (const { message } of standIn.local.pushed()) {
      const own = message as Own;
      const holdsCredit = own.kind === '\0say' || (own.kind === '\0records' && own.isLast);
      if (!holdsCredit || own.to !== to || this.advanced.has(own.item)) continue;
      this.advanced.add(own.item);
      this.bytes += costOf(own.item);
      this.repay(to, own.item);
    }
  }

  private warn({ path }: Mailbox): void {
    if (this.hasWarned) return;
    this.hasWarned = true;
    const cause = `${OVERDRAFT_BYTES >> 20} MiB of messages wait behind one of ${path} that has met a full mailbox`;
    this.stage.log('warn', `senders on ${this.peer.name} are held up, because ${cause}`);
  }
}
