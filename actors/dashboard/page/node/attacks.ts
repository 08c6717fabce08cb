/** Attacks with the policies against them. Older policies are loaded only while an attack is not answered by the newer ones. */
import { useMemo } from 'react';
import { type Attack, attacksOf, type Reported } from '../words/attacks.ts';
import { useFurtherPages, useWithOlder } from './all-policies.ts';
import { useLive } from './live.ts';

export const useAttacks = (
  reported: readonly Reported[] | undefined,
  nowMs: number,
): readonly Attack[] | undefined => {
  const { first, hasOlder, older, pages, policies } = useWithOlder(true, nowMs);
  const { enforcement, stalled = [] } = useLive().overview ?? {};
  // An agent that does not answer is missing from the overview too.
  const hasAgent = enforcement !== null || stalled.includes('enforcement');
  const attacks = useMemo(() => {
    const all = reported && attacksOf(reported, first && policies, hasAgent);
    // After a burst of new policies, some lie between the newest and the pages until those are loaded again.
    const lastId = first?.policies.at(-1)?.id;
    const isJoined = pages?.some(({ policies }) => policies.some(({ id }) => id === lastId));
    if (!hasOlder || (isJoined && pages?.at(-1)?.next === null)) return all;
    return all?.map((one): Attack => (one.answers.length > 0 ? one : { ...one, state: 'unknown' }));
  }, [reported, first, hasOlder, pages, policies, hasAgent]);
  useFurtherPages(older, hasOlder && (attacks ?? []).some(({ state }) => state !== 'enforced'));
  return attacks;
};
