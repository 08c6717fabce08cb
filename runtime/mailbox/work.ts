/** What every thread can see of the work of an actor, beyond what waits in the lanes. */
import { busyIn } from '#native/lanes/hand.ts';
import type { ThreadSetup } from '../system/thread.ts';

/**
 * Returns a function that gives the load of an actor for which so many messages wait on this node. A step under way counts where
 * none waits, and a member of a pool on another node has its work there, too (remote/loads.ts).
 */
export const loadsIn = ({ hands, loads }: Pick<ThreadSetup, 'hands' | 'loads'>) => {
  const isBusy = busyIn(hands);
  const far = new Int32Array(loads);
  return (actor: number, waiting: number): number =>
    Math.max(waiting + Atomics.load(far, actor), Number(isBusy(actor)));
};
export type LoadOf = ReturnType<typeof loadsIn>;
