/**
 * Header times only increase, and a validator does not vote for a block that is ahead of its clock. A validator whose
 * clock is behind the chain therefore waits, and this check reports the reason to its operator.
 */
import type { Fx, State } from './messages.ts';

const MS_PER_S = 1000;

export const checkClock = (state: State, fx: Fx, atMs: number): void => {
  const { machine } = state;
  if (machine === undefined) return;
  const chainMs = machine.head.header.timeMs;
  const isBehind = chainMs - atMs > machine.params.limits.acceptanceSkewMs;
  const behindS = isBehind ? Math.round((chainMs - atMs) / MS_PER_S) : 0;
  fx.gauge('clock_behind_seconds', behindS);
  if (isBehind === state.isClockBehind) return;
  state.isClockBehind = isBehind;
  const until = new Date(chainMs).toISOString();
  const why = `its clock was found ${behindS} s behind the chain, and it votes for no block before the clock has reached ${until}`;
  fx.signal({ kind: 'fact', name: 'clock', value: isBehind ? why : '' });
  if (isBehind) fx.log('error', `this validator waits: ${why}`);
  else fx.log('info', 'the clock of this validator has caught up with the chain');
};
