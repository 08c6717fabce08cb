/** Collects the items for another node into frames. */
import type { Outbox } from './attention.ts';
import { giveBack, giveBackBody } from './buffers.ts';
import { KEPT_BYTES } from './frames.ts';
import { NOW } from './stage.ts';
import { ITEMS_MAX, type Item, itemsTo, viewOf } from './wire.ts';

/** The items leave as a frame once their bodies reach this size. */
export const FRAME_BYTES = 1 << 18;
export const [HELLO, ITEMS] = [0, 1];
/** The header holds the frame's type, the session id and the frame's sequence number. */
export const HEADER_BYTES = 9;

export class Outgoing implements Outbox {
  private readonly write: (frame: Uint8Array) => void;
  private readonly emptied: () => void;
  private readonly frame = new Uint8Array(KEPT_BYTES);
  private items: Item[] = [];
  private bytes = 0;
  /** There is a question or an answer among the items. */
  private isAwaited = false;
  private session = 0;
  private written = 0;

  /** The frame's memory is reused after `write` returns. `emptied` is called when no item's body is needed any more. */
  constructor(write: (frame: Uint8Array) => void, emptied: () => void) {
    this.write = write;
    this.emptied = emptied;
  }

  /** `session` is the peer's id of the session that begins. */
  begin(session: number): void {
    this.session = session;
    this.written = 0;
  }

  post(item: Item): void {
    if (item.body.length > FRAME_BYTES) this.flush(); // It may need a whole frame.
    if (this.items.length === 0) void NOW.then(this.flush);
    this.items.push(item);
    if (item.what === 'ask' || item.what === 'answer') this.isAwaited = true;
    this.bytes += item.body.length;
    if (this.items.length === ITEMS_MAX || this.bytes >= FRAME_BYTES) this.flush();
  }

  get isEmpty(): boolean {
    return this.items.length === 0;
  }

  hurry(): boolean {
    const { isAwaited } = this;
    if (isAwaited) this.flush();
    return isAwaited;
  }

  clear(): void {
    this.items = [];
    this.isAwaited = false;
    this.bytes = 0;
    this.emptied();
  }

  private readonly flush = (): void => {
    if (this.items.length === 0) return;
    const frame = itemsTo(this.items, HEADER_BYTES, this.frame);
    for (const { body } of this.items) giveBackBody(body);
    this.clear();
    frame[0] = ITEMS;
    const view = viewOf(frame.length <= KEPT_BYTES ? this.frame : frame);
    view.setUint32(1, this.session);
    view.setUint32(5, this.written++);
    this.write(frame);
    if (frame.length > KEPT_BYTES) giveBack(frame);
  };
}
