/**
 * Finds orders in the mempool that the chain has already, because their records were read after their blocks. The question `known`
 * covers only detections and evidence, so an order is recognised by its nonce. No block would take such an order again, and once it
 * is late it would hold back the clock of the chain for ever.
 */
import { executor } from '#actors/executor/protocol.ts';
import { hex } from '#proto/bytes.ts';
import { decodeState, minuteOf, nonceStateKey } from '#proto/state.ts';
import { parseSubject } from '#proto/wire/verification.ts';
import type { Entry } from './mempool.ts';
import type { Chain, Fx, Self } from './state.ts';

/** After this many questions in one tick, the remaining orders wait until the older ones have left the mempool. */
const QUESTIONS_MAX = 256;

/** The key of a nonce contains the minute of its block, so this asks about every minute in which a block could have carried the order. */
export const askForOrders = (chain: Chain, orders: readonly Entry[], fx: Fx): void => {
  const skewMs = chain.context.parameters.blockTimeSkewMs;
  let asked = 0;
  for (const { tx, txId, tsMs } of orders.toSorted((a, b) => a.tsMs - b.tsMs)) {
    if (asked >= QUESTIONS_MAX) return;
    const { producerId, nonce } = parseSubject('policy', tx.bytes).subject.message;
    const last = minuteOf(tsMs + skewMs);
    for (let minute = minuteOf(tsMs - skewMs); minute <= last; minute++) {
      const key = nonceStateKey(minute, hex(producerId), hex(nonce));
      fx.ask(executor, { kind: 'state', key, height: 0 }, { kind: 'nonceRead', txId });
      asked += 1;
    }
  }
};

/** Whether the chain has used the nonce for this order and not for another one. If the question failed, the next tick asks again. */
export const isCommitted = (
  { contentHash }: Entry,
  { result }: Extract<Self, { kind: 'nonceRead' }>,
): boolean =>
  result.ok &&
  result.value.found &&
  decodeState(nonceStateKey(0, '', ''), result.value.value) === contentHash;
