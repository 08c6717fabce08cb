/** Inputs that an actor does not read for a while. They are taken out of its list, so that no pass has to ask. */
import type { Lane } from '#native/lanes/lane.ts';

const unheard = new WeakMap<Lane[], Lane[]>();

/** Where the lanes of this list stand now, and where a new one belongs. */
export const lanesOf = (inputs: Lane[]): Lane[] => unheard.get(inputs) ?? inputs;

export const stopReading = (inputs: Lane[]): void => {
  if (!unheard.has(inputs)) unheard.set(inputs, inputs.splice(0));
};

/** False where they are read already. */
export const readAgain = (inputs: Lane[]): boolean => {
  inputs.push(...(unheard.get(inputs) ?? []));
  return unheard.delete(inputs);
};
