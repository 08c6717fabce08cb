/** Pauses an actor's input lanes. They are removed from its list of inputs, so that passes need no check for paused lanes. */
import type { Lane } from '#native/lanes/lane.ts';

const unheard = new WeakMap<Lane[], Lane[]>();

/** Returns the array that currently holds the input lanes, paused or not. New lanes must be added to that array. */
export const lanesOf = (inputs: Lane[]): Lane[] => unheard.get(inputs) ?? inputs;

export const stopReading = (inputs: Lane[]): void => {
  if (!unheard.has(inputs)) unheard.set(inputs, inputs.splice(0));
};

/** Resumes reading. Returns false if the inputs were not paused. */
export const readAgain = (inputs: Lane[]): boolean => {
  inputs.push(...(unheard.get(inputs) ?? []));
  return unheard.delete(inputs);
};
