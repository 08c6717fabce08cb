/**
 * Returns credit to the peer, early if need be. All senders on the peer share a receiver's credit. If one sender's stand-in waits for
 * a full mailbox, its messages to other receivers wait behind, and may hold all of their credit. Those receivers would then hear from
 * nobody, which is a deadlock if the full mailbox depends on them. So an idle receiver gets that credit back in advance.
 */
import type { Mailbox } from '../mailbox/mailbox.ts';
import { Credit } from './credit.ts';
import type { Stage } from './stage.ts';
import { type Own, plainItem, type Way } from './stand-in.ts';
import { costOf, type Item } from './wire.ts';

/** The bound on the waiting messages of one node whose credit has been returned. */
const OVERDRAFT_BYTES = 128 << 20;
const LOOK_MS = 10;

type Peer = Pick<Way, 'send'> & { readonly name: string };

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

  /** For each receiver that the peer may have no credit for, the stand-in that holds most of it. */
  holders(): ReadonlyMap<number, number> {
    const holders = new Map<number, number>();
    for (const to of this.credit.short()) {
      let most = 0;
      for (const standIn of this.standIns.values()) {
        const bytes = this.unpaid(standIn, to).reduce((sum, item) => sum + costOf(item), 0);
        if (bytes > most) holders.set(to, standIn.index);
        most = Math.max(most, bytes);
      }
    }
    return holders;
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
    for (const to of this.credit.short()) {
      this.lookSoon();
      if (this.stage.workOf(to) > 0) continue;
      const awaited = [...this.standIns.values()].map((one) => one.held.first()?.receiver);
      if (awaited.includes(to)) continue; // It only looks idle, and a message for it waits for a slab.
      for (const standIn of this.standIns.values()) {
        if (standIn.held.length > 0) this.advance(standIn, to);
      }
    }
  }

  private advance(standIn: Mailbox, to: number): void {
    if (this.bytes >= OVERDRAFT_BYTES) return this.warn(standIn);
    for (const item of this.unpaid(standIn, to)) {
      this.advanced.add(item);
      this.bytes += costOf(item);
      this.repay(to, item);
    }
  }

  /** The messages in a stand-in's queue that still hold credit of this receiver. */
  private unpaid(standIn: Mailbox, to: number): readonly Item[] {
    const items: Item[] = [];
    for (const { message } of standIn.local.pushed()) {
      const own = message as Own;
      const holdsCredit = own.kind === '\0say' || (own.kind === '\0records' && own.isLast);
      if (holdsCredit && own.to === to && !this.advanced.has(own.item)) items.push(own.item);
    }
    return items;
  }

  private warn({ path }: Mailbox): void {
    if (this.hasWarned) return;
    this.hasWarned = true;
    const cause = `${OVERDRAFT_BYTES >> 20} MiB of messages wait behind one of ${path} that has met a full mailbox`;
    this.stage.log('warn', `senders on ${this.peer.name} are held up, because ${cause}`);
  }
}
