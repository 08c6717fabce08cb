/**
 * Ingest takes messages from the bus into the validator. It verifies them and keeps the mempool.
 */
import { address, blob, bytes, f64, list, question, str, u32 } from '#runtime/actor.ts';

export const ingest = address('ingest', {
  /**
   * Asks for the transactions that a block with this header time can carry, by priority and within
   * both limits. The answer is a CBOR list of [kindCode, bytes]. They stay in the mempool. With
   * `timeMs` 0 their timestamps do not matter.
   */
  take: question({ maxTransactions: u32, maxBytes: u32, timeMs: f64 }, { transactions: blob }),
  /** The executor sends the header time of each committed block and the ids of its transactions. */
  included: { height: f64, timeMs: f64, ids: list(bytes(32)) },
  /**
   * After it has built a block, the executor sends the transactions that no block can carry in the
   * present state of the chain, each with an error code.
   */
  refused: { ids: list(bytes(32)), reasons: list(str) },
  /**
   * The replica sends transactions that the peer `from` has admitted. They are verified here again.
   */
  forwarded: { transactions: blob, from: str },
  /** The replica sends this with each heartbeat while it fetches blocks that the others have committed without it. */
  catchingUp: {},
});
