import { ensemble } from '#actors/ensemble/protocol.ts';
import { math } from '#actors/math/protocol.ts';
import { ml } from '#actors/ml/protocol.ts';
import { rules } from '#actors/rules/protocol.ts';
import { telemetry } from '#actors/telemetry/protocol.ts';
import { defineActor } from '#runtime/actor.ts';
import { core } from './core.ts';
import { io } from './io.ts';
import { features } from './protocol.ts';

export default defineActor({
  self: features,
  core,
  io,
  sends: [ensemble, rules, math, ml, telemetry],
  counters: [
    'stale_batches',
    'vectors_refused',
    'window_hosts_evicted',
    'window_packets_late',
    'windows_dropped',
  ],
});
