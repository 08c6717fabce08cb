/**
 * The messages that a replica receives from local actors. Peers reach it over libp2p, not through this
 * address. Each validator branch has one replica, which is the only actor that signs consensus messages.
 */
import { address, blob, bool, f64, question, str, u32 } from '#runtime/actor.ts';

export const replica = address('replica', {
  /**
   * Ingest reports `count` admitted, uncommitted transactions, which ends the idle state. `latestMs` is the
   * latest header time at which a block can carry all of them, or 0 if there is no limit.
   */
  pending: { count: u32, latestMs: f64 },
  /** Ingest sends admitted transactions to be forwarded to every peer, as a CBOR list of [kindCode, bytes]. */
  forward: { transactions: blob },
  /**
   * `committee` is JSON: [{id, name, weight, leader, connected}]. Views and heights are safe integers. `genesis` is
   * `agreed` or `waiting: ...`, followed by the refused validators and the reasons. `joined` is true if, at some time
   * since its start, the replica had agreed on the genesis and was part of a connected quorum. `standing` is `member`,
   * or `newcomer: ...` or `observer: ...` with the reason; it is '' until the replica has read its chain.
   */
  status: question(
    {},
    {
      height: f64,
      view: f64,
      highQcView: f64,
      leader: str,
      peers: u32,
      committee: str,
      viewChanges: u32,
      halted: bool,
      genesis: str,
      joined: bool,
      standing: str,
    },
  ),
});
