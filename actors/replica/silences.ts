/**
 * Tells the operator when the heartbeats of a peer stop and return. The machine judges that by the time of day, which jumps when the
 * clock is set or this process stands still. So the log counts this validator's own heartbeats instead.
 */
import type { HashHex } from '#proto/consensus/shape.ts';
import type { Fx, State } from './messages.ts';
import { peerFields } from './notes.ts';

export const heardBeat = (state: State, peer: HashHex, fx: Fx): void => {
  const { beatsSince, config } = state;
  if ((beatsSince.get(peer) ?? 0) > config.heartbeatsMissedMax) {
    fx.log('info', 'a peer responds again', peerFields(state, peer));
  }
  beatsSince.set(peer, 0);
};

export const checkSilences = (state: State, fx: Fx): void => {
  const { beatsSince, config } = state;
  for (const [peer, beats] of beatsSince) {
    beatsSince.set(peer, beats + 1);
    if (beats === config.heartbeatsMissedMax) {
      fx.log('warn', 'a peer is silent', peerFields(state, peer));
    }
  }
};
