/** Estimates an actor's load beyond the messages in its lanes, from shared memory that every thread can read. */
import { busyIn, evacuatedIn } from '#native/lanes/hand.ts';
import type { ThreadSetup } from '../system/thread.ts';

/**
 * Returns a function that computes an actor's load from the number of messages waiting for it in lanes of this node. A running step counts as
 * 1 if none is waiting. For a remote pool member, the load on its own node is added (remote/loads.ts).
 */
export const loadsIn = ({ hands, loads }: Pick<ThreadSetup, 'hands' | 'loads'>) => {
  const isBusy = busyIn(hands);
  const evacuated = evacuatedIn(hands);
  const far = new Int32Array(loads);
  return (actor: number, waiting: number): number =>
    Math.max(waiting + evacuated(actor) + Atomics.load(far, actor), Number(isBusy(actor)));
};
export type LoadOf = ReturnType<typeof loadsIn>;
