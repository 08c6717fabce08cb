import { ensemble } from '#actors/ensemble/protocol.ts';
import { defineActor } from '#runtime/actor.ts';
import { core } from './core.ts';
import { io } from './io.ts';
import { ml } from './protocol.ts';

export default defineActor({
  self: ml,
  core,
  sends: [ensemble],
  io,
  counters: ['batches_shed', 'runs_failed', 'runs_late', 'vectors_broken'],
});
