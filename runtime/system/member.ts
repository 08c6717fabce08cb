/** One actor of the system, and the description of it that its thread receives. */
import { join } from 'node:path';
import { type ActorSpec, ATTEMPTS_DEFAULT, STASH_DEFAULT } from '../spec.ts';
import type { ActorPlace } from './directory.ts';
import type { Resident } from './thread.ts';

export type Member = {
  readonly place: ActorPlace;
  readonly spec: ActorSpec;
  readonly metrics: SharedArrayBuffer;
  state: 'starting' | 'running' | 'stopping' | 'stopped' | 'failed';
  restarts: number;
  /** The layouts of its messages (sendings.ts), once its first thread has reported them. */
  layouts?: string;
};

/** The time limit for closing the io of a `brutal_kill` actor, which has no limit of its own. */
const CLOSE_MS = 1000;

export const residentOf = (
  { place, spec, metrics, layouts }: Member,
  dataDir: string,
): Resident => ({
  index: place.index,
  module: spec.module,
  config: spec.config,
  rawConfig: spec.rawConfig === true,
  metrics,
  dataDir: join(dataDir, ...place.path.split('.')),
  closeMs: spec.shutdownMs === 'brutal_kill' ? CLOSE_MS : spec.shutdownMs,
  stashMax: spec.mailbox.stash ?? STASH_DEFAULT,
  attempts: spec.mailbox.attempts ?? ATTEMPTS_DEFAULT,
  passivateMs: spec.passivateMs,
  keeps: spec.keeps,
  layouts,
});
