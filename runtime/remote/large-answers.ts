/**
 * Bounds the memory of large answers to and from one node. Answers need no credit, because an asker that waits to send its next
 * question would deadlock with an actor that waits to answer. Instead the answering node waits only for the network, and the asking
 * node fails questions before their answers would get the network thread killed.
 */
import type { Mailbox } from '../mailbox/mailbox.ts';
import { LARGE_BYTES } from '../mailbox/message-size.ts';
import { CAUSE } from '../trace/ring.ts';
import type { Stage } from './stage.ts';
import type { Own } from './way.ts';
import { type Item, plainItem } from './wire.ts';

export class LargeAnswers {
  private readonly node: string;
  private readonly stage: Stage;
  /** The stand-ins that wait for a congested connection. Undefined while it is not congested. */
  private paused: Set<Mailbox> | undefined;
  /** The bytes of received answers that each stand-in has not passed on yet. */
  private readonly waiting = new Map<number, { bytes: number }>();
  private hasWarned = false;

  constructor(node: string, stage: Stage) {
    this.node = node;
    this.stage = stage;
  }

  congested(isCongested: boolean): void {
    if (isCongested) this.paused ??= new Set();
    else {
      this.resume();
      this.paused = undefined;
    }
  }

  /** Called in the step in which a stand-in has sent an answer. Further answers wait in its lanes, which slows their senders. */
  sent(bytes: number, standIn: Mailbox | undefined): void {
    if (this.paused === undefined || bytes < LARGE_BYTES || standIn === undefined) return;
    standIn.suspended = true;
    this.paused.add(standIn);
  }

  /** Queues an answer or another outcome for a stand-in. */
  heard(item: Item, standIn: Mailbox): void {
    const { what, from, n, trace, body } = item;
    const message: Own = { kind: '\0heard', item };
    const own = { message, trace, cause: CAUSE.answer };
    if (what !== 'answer' || body.length < LARGE_BYTES) return standIn.own(own);
    if (!this.hasRoom()) return this.heard(plainItem('no-room', from, { n, trace }), standIn);
    const account = this.waiting.get(standIn.index) ?? { bytes: 0 };
    this.waiting.set(standIn.index, account);
    this.count(account, body.length);
    // An account that was forgotten meanwhile is empty.
    const begun = (): void => this.count(account, -Math.min(account.bytes, body.length));
    standIn.own({ ...own, ticket: { withdrawn: false, begun } });
  }

  /** The remote actor has ended for good, or the session has. */
  forget(actor: number): void {
    const account = this.waiting.get(actor);
    if (account !== undefined) this.count(account, -account.bytes);
    this.waiting.delete(actor);
    this.resume();
  }

  private resume(): void {
    for (const standIn of this.paused ?? []) this.stage.resume(standIn);
    this.paused?.clear();
  }

  private count(account: { bytes: number }, bytes: number): void {
    account.bytes += bytes;
    this.stage.answerBytes += bytes;
  }

  private hasRoom(): boolean {
    const { answerBytes, answerBytesMax } = this.stage;
    if (answerBytes === 0) this.hasWarned = false;
    if (answerBytes < answerBytesMax) return true;
    if (this.hasWarned) return false;
    this.hasWarned = true;
    const cause = `${Math.round(answerBytes / 2 ** 20)} MiB of answers already wait for their askers`;
    const remedy = 'ask fewer at a time, or raise offHeapMb';
    this.stage.log('warn', `questions to ${this.node} fail because ${cause}: ${remedy}`);
    return false;
  }
}
