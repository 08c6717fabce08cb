import { crypto } from '#native/crypto.ts';
import { defineActor } from '#runtime/actor.ts';
import { bus } from '#runtime/bus/protocol.ts';
import { createCore } from './core.ts';
import { io } from './io.ts';
import { notify } from './protocol.ts';

export default defineActor({
  self: notify,
  core: createCore(crypto),
  sends: [bus],
  io,
  counters: ['dropped', 'failures', 'refused_messages'],
});
