import { crypto } from '#native/crypto.ts';
import { defineActor } from '#runtime/actor.ts';
import { executor } from '../executor/protocol.ts';
import { ingest } from '../ingest/protocol.ts';
import { createCore } from './core.ts';
import { io } from './io.ts';
import { replica } from './protocol.ts';

export default defineActor({
  self: replica,
  core: createCore(crypto),
  sends: [executor, ingest],
  io,
  counters: [
    'consensus_view_changes',
    'frames_dropped_bad_frame',
    'frames_dropped_queue_full',
    'frames_dropped_refused_peer',
    'frames_dropped_too_many_strangers',
    'frames_refused',
    'genesis_refused',
    'messages_rejected',
    'misbehaviour',
    'not_built',
    'not_voted',
    'timeouts',
  ],
});
