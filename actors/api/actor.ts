import { crypto } from '#native/crypto.ts';
import { at, defineActor } from '#runtime/actor.ts';
import { bus } from '#runtime/bus/protocol.ts';
import { auditing } from '../audit/protocol.ts';
import { dashboard } from '../dashboard/protocol.ts';
import { enforcer } from '../enforcer/protocol.ts';
import { executor } from '../executor/protocol.ts';
import { features } from '../features/protocol.ts';
import { feedback } from '../feedback/protocol.ts';
import { replica } from '../replica/protocol.ts';
import { branchesOf } from './answers/committee.ts';
import { createCore } from './core.ts';
import { io } from './io.ts';
import { api } from './protocol.ts';

export default defineActor({
  self: api,
  core: createCore(crypto),
  sends: (settings) => [
    auditing,
    bus,
    ...(settings.shows.includes('chain')
      ? [at(executor, settings.from), ...branchesOf(settings).map((branch) => at(replica, branch))]
      : []),
    ...(settings.shows.includes('feedback') ? [feedback] : []),
    ...(settings.shows.includes('enforcement') ? [enforcer] : []),
    ...(settings.shows.includes('history') ? [dashboard] : []),
    ...(settings.shows.includes('detection') ? [features] : []),
  ],
  io,
  counters: ['faults', 'refused', 'writes_refused'],
});
