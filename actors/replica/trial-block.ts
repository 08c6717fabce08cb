/**
 * Has the executor build a block that is never proposed, so that it tells ingest which messages the chain refuses. Otherwise only a leader
 * learns that, and gets the message back from its peers: on an idle chain it would go round for ever, and make every view time out.
 */
import { askBuild } from './effects.ts';
import { headerTime } from './machine/proposing.ts';
import { pathTo } from './machine/tree.ts';
import type { Fx, State } from './messages.ts';

/** The machine numbers its requests from 1, so it ignores the answer to this one. */
const NO_REQUEST = 0;
/** No real block has this view, so the trial block replaces none in the executor. */
const NO_VIEW = Number.MAX_SAFE_INTEGER;

export const buildForTrial = (state: State, fx: Fx, atMs: number): void => {
  const { head, highQc, nodes, peers, params, latestMs } = state.machine!;
  const { height, view, timeMs } = head.header;
  // A state that is behind the leader's could refuse a valid order, such as the removal of a policy that it does not have yet.
  if (peers.values().some(({ committedHeight }) => committedHeight > height)) return;
  if (nodes.values().some(({ block }) => block.txs.length > 0)) return;
  if (highQc.view > view && pathTo(state.machine!, highQc.blockHash).kind !== 'whole') return;
  const build = {
    request: NO_REQUEST,
    view: NO_VIEW,
    parentHash: head.hash,
    parentView: view,
    height: height + 1,
    epoch: params.committee.epoch,
    proposerId: params.self,
    timeMs: headerTime(timeMs, atMs, latestMs),
  };
  askBuild(state, build, fx);
};
