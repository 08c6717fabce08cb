/** What the supervisors of this node may do with the stand-ins of other nodes. */
import { programPath } from '../remote/spread.ts';
import type { Member } from './member.ts';
import type { Population } from './population.ts';
import { isAlive } from './stopping.ts';

/**
 * Whether this is the stand-in of an actor that is supervised on its own node. It dies only with the network thread, and that counts as
 * a failure of the group `nodes`. So no supervisor here decides about it.
 */
export const isRemote = ({ spec: { at }, place }: Member): boolean =>
  at !== undefined && place.path !== programPath(at);

/** A supervisor's plan also leaves out a living stand-in of a program, which would start again only with the next connection. */
export const isSpared = (m: Member): boolean =>
  isRemote(m) || (m.spec.at !== undefined && isAlive(m));

/** Returns the stand-ins that died with the network thread, once `started` shows that this thread runs again. */
export const revivedBy = (population: Population, started: Member): readonly Member[] =>
  started.spec.at === undefined || isRemote(started)
    ? []
    : population.members.filter((m) => isRemote(m) && m.state === 'failed');
