import { defineActor } from '#runtime/actor.ts';
import { bus } from '#runtime/bus/protocol.ts';
import { core } from './core.ts';
import { io } from './io.ts';
import { audit, auditing } from './protocol.ts';

export default defineActor({
  self: audit,
  core,
  sends: [bus],
  offers: [auditing],
  io,
  counters: ['lost'],
});
