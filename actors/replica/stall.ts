/**
 * Tells the operator when this validator cannot commit. The height alone does not show that, because an idle chain stands still too,
 * and neither does the number of peers, because a connection outlasts a peer that hangs.
 */
import { totalWeight } from '#proto/consensus/committee.ts';
import { quorum } from '#proto/consensus/quorum.ts';
import type { Fx, State } from './messages.ts';
import { buildForTrial } from './trial-block.ts';

/** Twice the default of the longest view timeout, so that a change of leader or a peer's restart is not reported. */
const PATIENCE_MS = 60_000;
/** How often waiting messages are tried while the height stands still. */
const TRIAL_MS = 5000;
const MS_PER_S = 1000;
const WAITING = 'messages wait for a block, although a quorum responds';

/** Returns why this validator lacks a quorum, or '' if it has one. Observers and newcomers respond, but do not vote. */
const quorumFault = ({ opened, machine, beatsSince, memberTicks, config }: State): string => {
  const { id: self, committee } = opened!;
  const { ticks, standing } = machine!;
  const isRecent = (beats = Infinity): boolean => beats <= config.heartbeatsMissedMax;
  const votes = (id: string): boolean =>
    id === self ? standing === 'member' : isRecent(ticks + 1 - (memberTicks.get(id) ?? -Infinity));
  const missing = committee.validators.filter(({ id }) => !votes(id));
  const total = totalWeight(committee);
  if (total - missing.reduce((sum, { weight }) => sum + weight, 0) >= quorum(total)) return '';
  const groups = Map.groupBy(missing, ({ id }) =>
    id === self || isRecent(beatsSince.get(id)) ? 'gets no votes from' : 'does not hear',
  );
  const causes = [...groups].map(([verb, group]) => {
    const names = group.map(({ name }) => name).sort();
    return `${verb} ${names.join(', ')}`;
  });
  return `it has no quorum, because it ${causes.sort().join(' and ')}`;
};

/** Returns why a standing height is a fault, or '' if the chain is only idle. */
const troubleOf = (state: State): string =>
  quorumFault(state) || (state.pending.count > 0 ? WAITING : '');

/** Runs at each heartbeat. It counts those instead of reading the clock, which may be set. */
export const checkStall = (state: State, fx: Fx, atMs: number): void => {
  const { machine, config, stall: before } = state;
  if (machine === undefined) return;
  const height = machine.committedHeight;
  const trouble = height === before.height ? troubleOf(state) : '';
  const forMs = trouble === '' ? 0 : before.forMs + config.heartbeatMs;
  const reason = forMs >= PATIENCE_MS ? trouble : '';
  state.stall = { height, forMs, reason };
  fx.gauge('stalled_seconds', Math.floor(forMs / MS_PER_S));
  // Each failed view lengthens the view timeout, so the first one already leads to a trial.
  const isDue = forMs % TRIAL_MS < config.heartbeatMs || machine.viewChanges > state.viewChanges;
  state.viewChanges = machine.viewChanges;
  if (trouble === WAITING && isDue) buildForTrial(state, fx, atMs);
  if (reason === before.reason) return;
  fx.signal({ kind: 'fact', name: 'stalled', value: reason });
  if (reason === '') fx.log('info', 'this validator is no longer stalled', { height });
  else if (before.reason === '') {
    fx.log('error', 'this validator is stalled and commits nothing', { height, reason });
  }
};
