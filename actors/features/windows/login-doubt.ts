/** Whether the failed logins of a window are certain enough for a drop. */
import { LOGIN_DOUBT } from '#proto/flow-batch.ts';
import { C, type Sums } from './counters.ts';
import type { Host } from './host.ts';

/** So many failures in a minute are reported by themselves, however many more were cut off. */
const SEEN_ENOUGH = 10;

/** One typo that was seen says nothing about many logins that were cut off. */
const areSeen = (sums: Sums): boolean =>
  sums[C.seenRefusals]! >= Math.min(SEEN_ENOUGH, sums[C.authSessions]! / 2);

/** A value of LOGIN_DOUBT for the window whose counters are in `sums`. */
export const loginDoubtOf = (
  { isOfFlows, sums }: { readonly isOfFlows: boolean; readonly sums: Sums },
  host: Host,
  fromSecond: number,
): number => {
  if (isOfFlows) return LOGIN_DOUBT.inferred;
  if (!areSeen(sums))
    return host.refusals.noGuessS < fromSecond ? LOGIN_DOUBT.inferred : LOGIN_DOUBT.repeated;
  return host.strangerSecond < fromSecond ? LOGIN_DOUBT.outdated : LOGIN_DOUBT.none;
};
