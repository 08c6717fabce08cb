/**
 * The actor that calls `fx.deliver` for the program, which has no lanes (system/program-deliveries.ts). Each delivery reaches it as a
 * question, which it answers with the outcome.
 */
import { optional, question, str } from '#native/lanes/fields.ts';
import type { Actor, Core, DeliveryOutcome, ReplyTo } from '../actor.ts';
import type { DeliveryFailure } from '../outcomes.ts';
import type { Message } from './message.ts';
import { type PackedAddress, unpackAddress } from './packed-address.ts';
import { COURIER } from './program-questions.ts';

/** Its fields need no layout, because the program's questions arrive as clones. */
export type Parcel = {
  readonly kind: 'parcel';
  readonly to: PackedAddress;
  readonly message: Message;
  readonly n: number;
  /** The number of the parcel that this incarnation must have taken first, or 0. */
  readonly after: number;
};

/** `early`: the parcel has overtaken another. `misuse` and `misfit`: `fx.deliver` has thrown an error with this `text`. */
export type Report = {
  readonly end: 'ok' | DeliveryFailure | 'poison' | 'early' | 'misuse' | 'misfit';
  readonly text?: string;
};

type Ended = { readonly kind: 'ended'; readonly result: DeliveryOutcome };
type Self = (Parcel | Ended) & { readonly replyTo: ReplyTo<Report> };

const core: Core<object, { last: number }, Self> = {
  init: () => ({ last: 0 }),
  step: (state, given, fx) => {
    const { replyTo } = given;
    if (given.kind === 'ended') {
      const { result } = given;
      return fx.reply(replyTo, { end: result.ok ? 'ok' : (result.reason ?? result.error) });
    }
    // An acknowledgement covers all lower numbers, so it would also cover a parcel that was lost in a restart of this actor.
    if (given.after > state.last) return fx.reply(replyTo, { end: 'early' });
    state.last = given.n;
    const to = unpackAddress(given.to);
    try {
      fx.deliver(to, given.message as never, given.n, { kind: 'ended', replyTo });
    } catch (error) {
      const end = error instanceof RangeError ? 'misfit' : 'misuse';
      fx.reply(replyTo, { end, text: (error as Error).message });
    }
  },
};

const declaration = { parcel: question({}, { end: str, text: optional(str) }) };
const courier: Actor = { self: { name: COURIER, declaration }, core, sends: [] };
export default courier;
