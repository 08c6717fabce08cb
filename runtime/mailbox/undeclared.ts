/**
 * Names a common mistake: an actor writes to an address that exists, but that is missing in its `sends`. No lane leads there, so
 * all that the core gets is `no-such-actor`.
 */
import { renew } from '#proto/bounded-map.ts';
import type { ActorContext } from './actor-context.ts';

/** Older reports are forgotten, because each child that is started at run time may have a new path. */
const REPORTED_MAX = 1024;

export type UndeclaredCheck = (actor: ActorContext, name: string) => string | undefined;

/** The returned check gives a log message the first time an actor sends to an undeclared address, and undefined otherwise. */
export const undeclaredCheck = (): UndeclaredCheck => {
  const reported = new Map<string, true>();
  return ({ path, actor, config, routes }, name) => {
    const key = `${path} ${name}`;
    if (reported.has(key)) return undefined;
    const sends = typeof actor.sends === 'function' ? actor.sends(config) : actor.sends;
    if (sends.some((to) => 'name' in to && to.name === name)) return undefined;
    // An address that came in a message needs no entry in `sends`, and finds nobody once its child has ended.
    if (!routes.isBarred(name)) return undefined;
    renew(reported, key, true, REPORTED_MAX);
    return `${name} exists, but is missing in the \`sends\` of this actor, so no message reaches it`;
  };
};
