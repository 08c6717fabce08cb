import { crypto } from '#native/crypto.ts';
import { defineActor } from '#runtime/actor.ts';
import { bus } from '#runtime/bus/protocol.ts';
import { persistence } from '../persistence/protocol.ts';
import { createCore } from './core.ts';
import { io } from './io.ts';
import { feedback, learning } from './protocol.ts';

export default defineActor({
  self: feedback,
  core: createCore(crypto),
  sends: ({ projectionWaitMs }) => (projectionWaitMs > 0 ? [bus, persistence] : [bus]),
  offers: [learning],
  io,
  counters: [
    'anomalies_expired',
    'anomalies_rejected',
    'anomalies_timeout',
    'redis_failures',
    'refused_anomalies',
    'refused_commits',
    'refused_evidenceRequests',
    'refused_policyAcks',
    'refused_policyUpdates',
    'words_against_final_states',
  ],
});
