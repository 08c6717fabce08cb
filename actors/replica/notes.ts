/** Turns the machine's notes into counters, gauges and log lines. */

import { validatorOf } from '#proto/consensus/committee.ts';
import type { HashHex } from '#proto/consensus/shape.ts';
import type { LogFields } from '#runtime/actor.ts';
import type { Note, Standing } from './machine/events.ts';
import type { Fx, State } from './messages.ts';

/** The limit on own uncommitted proposals that are tracked. The oldest is dropped first. */
const PROPOSED_MAX = 256;
const MS_PER_S = 1000;

const committed = (
  state: State,
  note: Extract<Note, { name: 'committed' }>,
  fx: Fx,
  atMs: number,
) => {
  fx.gauge('consensus_height', note.height);
  fx.emit('consensus_blocks', 1);
  const sentAtMs = state.proposed.get(note.hash);
  if (sentAtMs === undefined) return;
  state.proposed.delete(note.hash);
  // The empty block that ends a burst is committed only by the next burst. It delays no transaction, so it is not measured.
  if (note.txCount === 0) return;
  fx.emit('commit_latency_seconds', (atMs - sentAtMs) / MS_PER_S);
};

/** The text that `status` shows for each standing of a validator. */
export const STANDINGS: { readonly [standing in Standing]: string } = {
  newcomer: 'newcomer: a quorum has not confirmed yet that its key is new',
  member: 'member',
  observer: 'observer: its data folder does not know all that its key has signed',
};

const noteStanding = (standing: Standing, fx: Fx): void => {
  fx.signal({ kind: 'fact', name: 'standing', value: STANDINGS[standing] });
  if (standing !== 'observer') return;
  fx.log('error', 'this validator only observes: it follows the chain and signs nothing', {
    reason: 'its data folder does not know all that its key has signed',
  });
};

/** Operators know a validator by its name, which is what `status` and the topology show. */
export const validatorName = ({ opened }: State, id: HashHex): string =>
  validatorOf(opened!.committee, id)?.name ?? '';

export const peerFields = (state: State, peer: HashHex): LogFields => ({
  validator: validatorName(state, peer),
  peer,
});

export const noteEffect = (state: State, note: Note, fx: Fx, atMs: number): void => {
  switch (note.name) {
    case 'proposed':
      state.proposed.set(note.hash, atMs);
      if (state.proposed.size > PROPOSED_MAX) {
        state.proposed.delete(state.proposed.keys().next().value!);
      }
      fx.emit('proposals', 1);
      return fx.gauge('consensus_view', note.view);
    case 'voted':
      fx.emit('votes', 1);
      return fx.gauge('consensus_view', note.view);
    case 'qc-formed':
      fx.emit('qcs_formed', 1);
      return fx.gauge('consensus_view', note.view);
    case 'view-change':
      fx.emit('consensus_view_changes', 1);
      return fx.gauge('consensus_view', note.view);
    case 'timed-out':
      return fx.emit('timeouts', 1);
    case 'committed':
      return committed(state, note, fx, atMs);
    case 'not-voted':
      fx.emit('not_voted', 1);
      return fx.log('info', 'no vote for a proposal', { hash: note.hash, reason: note.reason });
    case 'not-built':
      fx.emit('not_built', 1);
      return fx.log('warn', 'no block could be built', { view: note.view, reason: note.reason });
    case 'standing':
      return noteStanding(note.standing, fx);
    case 'suspected':
    case 'heard-again':
      return; // These follow the time of day, so silences.ts writes the log instead.
    case 'rejected':
      fx.emit('messages_rejected', 1);
      return fx.log('warn', 'a peer sent a message that fails verification', {
        ...peerFields(state, note.from),
        reason: note.reason,
      });
  }
};
