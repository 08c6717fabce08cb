import { executor } from '#actors/executor/protocol.ts';
import { replica } from '#actors/replica/protocol.ts';
import { crypto } from '#native/crypto.ts';
import { defineActor } from '#runtime/actor.ts';
import { bus } from '#runtime/bus/protocol.ts';
import { ingestCore } from './core.ts';
import { io } from './io.ts';
import { ingest } from './protocol.ts';

export default defineActor({
  self: ingest,
  core: ingestCore(crypto),
  sends: [bus, executor, replica],
  io,
  counters: [
    'back_pressure',
    'evicted',
    'expired',
    'forwarded_dropped',
    'forwarded_rejected',
    'pool_failures',
    'publish_retries',
    'refused',
    'reports_dropped',
    'shared_nonces_failures',
    'shared_nonces_forgotten',
    'stage_rejected',
  ],
});
