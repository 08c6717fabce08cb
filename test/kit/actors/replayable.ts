/** Finds functions in a state or message that a crash report cannot restore, because neither the core nor a fresh state has them. */
import type { Actor } from '#runtime/actor.ts';
import { cloneState } from '#runtime/flight/clone.ts';
import { decodeValue, encodeValue } from '#runtime/flight/encode.ts';
import { functionAt, functionNames } from '#runtime/flight/functions.ts';

const LIMITS = { valuesMax: 1e6, bytesMax: 1e9 };

/**
 * Returns their paths, such as `.machine.params.sign`. An empty list means that a replay is faithful. Throws if the value cannot
 * be cloned.
 */
export const lostFunctions = (core: object, config: unknown, value: unknown): readonly string[] => {
  const actor = { core } as unknown as Actor;
  const cloned = cloneState(value, LIMITS);
  if (!cloned.ok) throw new Error(`no copy: ${cloned.why}`);
  const fresh: unknown = actor.core.init(config);
  const lost: string[] = [];
  decodeValue(encodeValue(cloned.value, functionNames(actor, config)), (place) => {
    const found = functionAt(actor, fresh, place) ?? actor.core.standIns?.[place.slice(1)];
    if (found === undefined) lost.push(place);
    return found;
  });
  return lost;
};
