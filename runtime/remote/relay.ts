/** Forwards raw records from the lanes of stand-ins into outgoing frames, and from incoming frames into the lanes of local actors. */
import type { Lane } from '#native/lanes/lane.ts';
import { compile } from '#native/lanes/layout.ts';
import type { Address } from '../actor.ts';
import type { Mailbox } from '../mailbox/mailbox.ts';
import type { Message } from '../mailbox/message.ts';
import { CAUSE } from '../trace/ring.ts';
import { singly, takeRecords, tellRecords } from './records.ts';
import type { Stage } from './stage.ts';
import type { Relayed, Way } from './way.ts';
import { costOf, type Item, plainItem } from './wire.ts';

export class Relay {
  private readonly stage: Stage;
  private readonly way: Pick<Way, 'send' | 'taken' | 'here'>;
  /** Memory for records that wait for their frame, and how much of it they take up. */
  private readonly copies: Uint8Array;
  private copied = 0;

  /** `bytesMax` is the largest total size of the records that can wait for one frame. */
  constructor(stage: Stage, way: Relay['way'], bytesMax: number) {
    this.stage = stage;
    this.way = way;
    this.copies = new Uint8Array(bytesMax);
  }

  /** Called when the buffered records have been sent, so that the buffer can be reused. */
  sent(): void {
    this.copied = 0;
  }

  /** Returns the relay for this stand-in's lanes. While tracing is on, it takes nothing, and messages are decoded as usual. */
  out(index: number): (lane: Lane) => number {
    const { stage, way } = this;
    const protocol = compile(stage.declarationOf(index));
    return (lane) => {
      if (stage.isWatched) return 0;
      const memory = this.copies.subarray(this.copied);
      const records = takeRecords(lane, protocol, memory, stage.isTraced);
      if (records === undefined) return 0;
      const { count: n, bytes: body } = records;
      this.copied += body.length;
      way.send(plainItem('records', lane.index, { to: index, n, body }), costOf({ body }));
      return n;
    };
  }

  /** Copies records directly into the actor's lane. They are queued as steps instead if they have to wait or tracing is on. */
  in(mailbox: Mailbox, item: Item, to: number): void {
    const { stage, way } = this;
    const address: Address = way.here(to);
    let rest = item.body;
    const tell = (): void => {
      rest = tellRecords(mailbox, address, rest);
      mailbox.backlogs?.stepped(to, item.from);
    };
    const { isWatched } = stage;
    const isDirect = !isWatched && !mailbox.backlogs?.blocks(to);
    if (isDirect && stage.says(mailbox, tell) && rest.length === 0) return way.taken(to, item);
    const body = new Uint8Array(item.body); // Copy the body, because the frame's memory is reused.
    const left = body.subarray(body.length - rest.length);
    const all = isWatched ? singly(left) : [{ bytes: left, trace: undefined }];
    for (const [k, { bytes, trace }] of all.entries()) {
      const isLast = k === all.length - 1;
      const message: Relayed = { kind: '\0records', item: { ...item, body }, to, bytes, isLast };
      mailbox.own({ message: message as Message, trace, cause: CAUSE.message });
    }
  }
}
