/**
 * The `fx` of a replay. It records effects. Messages are also written through the same layout as in
 * production, so that a value that does not fit throws here as it did there.
 */
import { Lane } from '#native/lanes/lane.ts';
import { laneBytes } from '#native/lanes/lane-memory.ts';
import { compile } from '#native/lanes/layout.ts';
import { createArena, SlabPool } from '#native/lanes/slab.ts';
import { openWakers, wakersBytes } from '#native/lanes/wakers.ts';
import type { Actor, Address, ReplyTo } from '../actor.ts';
import { OutEnvelope } from '../mailbox/envelope.ts';
import type { Message } from '../mailbox/message.ts';
import { type Recorded, type Recorder, recorder } from '../recorder.ts';
import { LANE_DEFAULTS, SLAB_DEFAULTS } from '../spec.ts';

const SLABS = 16;

export const replayEffects = (
  actor: Actor,
): { readonly fx: Recorder<Message>; readonly take: () => Recorded[] } => {
  const fx = recorder<Message>();
  const wakers = openWakers(new SharedArrayBuffer(wakersBytes(1)));
  const pool = new SlabPool(createArena(SLABS, SLAB_DEFAULTS.bytes, 1), 0, wakers);
  const out = new OutEnvelope(0, () => 1);
  /** A new lane for each message, so that it always has room. */
  const lane = (): Lane => {
    const memory = new SharedArrayBuffer(laneBytes(LANE_DEFAULTS.words));
    return new Lane(memory, { index: 0, from: 0, to: 0 }, wakers, pool);
  };
  const tell = (to: Address, message: Message): void => {
    compile(to.declaration).send(lane(), message, out, 1);
  };
  const own = compile(actor.self.declaration);
  const loose = fx as unknown as { [effect: string]: (...given: never[]) => void };
  const recorded = { ...loose };
  loose.tell = (to: Address, message: Message) => {
    tell(to, message);
    recorded.tell!(to as never, message as never);
  };
  loose.ask = (to: Address, message: Message, ...rest: unknown[]) => {
    tell(to, message);
    recorded.ask!(to as never, message as never, ...(rest as never[]));
  };
  loose.deliver = (to: Address, message: Message, ...rest: unknown[]) => {
    tell(to, message);
    recorded.deliver!(to as never, message as never, ...(rest as never[]));
  };
  loose.reply = (to: ReplyTo<unknown>, answer: object) => {
    own.sendReply(lane(), answer, out, to);
    recorded.reply!(to as never, answer as never);
  };
  return { fx, take: () => fx.take() };
};
