/**
 * The `fx` of a replay. It records effects. Messages are also written through the same layout as in
 * production, so that a value that does not fit throws here as it did there.
 */
import type { Actor, Address, ReplyTo } from '../actor.ts';
import { openExactCopy } from '../mailbox/layout-copy.ts';
import type { Message } from '../mailbox/message.ts';
import { checkAddress, checkVerb, verbsOf } from '../mailbox/misuse.ts';
import { PROGRAM } from '../mailbox/program-questions.ts';
import { type Recorded, type Recorder, recorder } from '../recorder.ts';
import type { Sizes } from '../spec.ts';

export const replayEffects = (
  actor: Actor,
  sizes?: Sizes,
): { readonly fx: Recorder<Message>; readonly take: () => Recorded[] } => {
  const fx = recorder<Message>();
  const copy = openExactCopy(sizes);
  const loose = fx as unknown as { [effect: string]: (...given: never[]) => void };
  const recorded = { ...loose };
  loose.tell = (to: Address, message: Message) => {
    checkAddress(to);
    checkVerb(verbsOf(to.declaration), to, message.kind, 'tell');
    copy.message(to, message);
    recorded.tell!(to as never, message as never);
  };
  loose.ask = (to: Address, message: Message, ...rest: unknown[]) => {
    checkAddress(to);
    copy.message(to, message);
    recorded.ask!(to as never, message as never, ...(rest as never[]));
  };
  loose.deliver = (to: Address, message: Message, ...rest: unknown[]) => {
    checkAddress(to);
    copy.message(to, message);
    recorded.deliver!(to as never, message as never, ...(rest as never[]));
  };
  loose.reply = (to: ReplyTo<unknown>, answer: object) => {
    const kind = Object.keys(actor.self.declaration)[to.kind]!;
    // A reply to the program is checked on the main thread, so it did not make the step throw.
    if (to.from !== PROGRAM) copy.answer(actor.self, kind, answer);
    recorded.reply!(to as never, answer as never);
  };
  return { fx, take: () => fx.take() };
};
