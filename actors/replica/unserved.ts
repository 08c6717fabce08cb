/**
 * A validator that lacks certified blocks cannot vote, and asks its peers for them for ever. If none has them, as when all have lost
 * their chain, nothing else tells the operator why the height stands still.
 */
import type { Fx, State } from './messages.ts';

/** In this time a validator has asked each voter of a small committee in both ways. */
const PATIENCE_MS = 30_000;
const TEXT = 'no peer serves the blocks that this validator lacks';
const REMEDY =
  'start or reconnect a validator that has the chain; if all have lost their folder executor, start a new chain (docs/recovery.md)';

/** Runs at each heartbeat. It counts those instead of reading the clock, which may be set. */
export const checkUnserved = (state: State, fx: Fx): void => {
  const { machine, config, unserved } = state;
  if (machine === undefined) return;
  const wasTold = unserved.forMs >= PATIENCE_MS;
  // Every useful answer changes what is asked for, however late it comes.
  const wanted = machine.fetch === null ? '' : `${machine.fetch.fromHeight} ${machine.fetch.hash}`;
  const isUnserved = wanted !== '' && wanted === unserved.wanted;
  const forMs = isUnserved ? unserved.forMs + config.heartbeatMs : 0;
  state.unserved = { wanted, forMs };
  if (wasTold === forMs >= PATIENCE_MS) return;
  fx.signal({ kind: 'fact', name: 'unserved', value: wasTold ? '' : `${TEXT}; ${REMEDY}` });
  if (wasTold) fx.log('info', 'a peer serves the missing blocks');
  else fx.log('error', TEXT, { height: machine.committedHeight, remedy: REMEDY });
};
