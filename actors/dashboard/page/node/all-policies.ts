/** Loads all policies of the chain page by page, so that the first appear at once and the search eventually covers all. */
import { useInfiniteQuery } from '@tanstack/react-query';
import { useEffect, useMemo } from 'react';
import type { Policy, PolicyPage } from './answers.ts';
import { ask } from './api.ts';
import { useLive } from './live.ts';
import { AGAIN_MS, isPassing, usePolicies } from './queries.ts';

const FIRST = '/policies?limit=200';
const ACTIVE = '/policies?active=true&limit=200';
/** An outdated list waits this long for each of its pages before it is loaded again, so a long one costs the node no more. */
const PAGE_MS = 2000;

/**
 * The pages from `path` on that have been asked for. They are loaded again after policies have begun, ended or changed their status,
 * or `counts` has changed.
 */
const usePolicyPages = (path: string, enabled: boolean, counts?: object) => {
  const first = usePolicies().data;
  const byStatus = useLive().overview?.enforcement?.byStatus;
  const seen = JSON.stringify([first?.activeInState, first?.policies[0]?.id, byStatus, counts]);
  return useInfiniteQuery({
    queryKey: ['policy pages', path],
    queryFn: async ({ pageParam, signal }) => ({
      ...(await ask<PolicyPage>(pageParam, { signal })),
      seen,
    }),
    initialPageParam: path,
    getNextPageParam: ({ next }) => next,
    enabled,
    staleTime: 300_000,
    refetchInterval: ({ state: { data, error } }) => {
      if (isPassing(error)) return AGAIN_MS;
      return data !== undefined && data.pages[0]?.seen !== seen && data.pages.length * PAGE_MS;
    },
  });
};

/** Asks for one page after the other for as long as more are wanted. */
export const useFurtherPages = (
  pages: ReturnType<typeof usePolicyPages>,
  isWanted: boolean,
): void => {
  const { data, hasNextPage, isFetching, fetchNextPage, error } = pages;
  // biome-ignore lint/correctness/useExhaustiveDependencies: a page may come so fast that nothing else has changed since the last
  useEffect(() => {
    if (isWanted && hasNextPage && !isFetching && error === null) void fetchNextPage();
  }, [isWanted, data, hasNextPage, isFetching, fetchNextPage, error]);
};

/** Each policy once, newest first. `first` is preferred, because it is loaded more often. */
const merged = (
  first: PolicyPage | undefined,
  pages: readonly PolicyPage[] = [],
): readonly Policy[] => {
  const byId = new Map<string, Policy>();
  for (const page of [first, ...pages]) {
    for (const one of page?.policies ?? []) if (!byId.has(one.id)) byId.set(one.id, one);
  }
  return [...byId.values()].sort((a, b) => b.committedMs - a.committedMs);
};

/** The loaded policies at `nowMs`, the node's time. No counter changes when a policy expires, so expiry is applied here. */
const useMerged = (
  first: PolicyPage | undefined,
  pages: readonly PolicyPage[] | undefined,
  nowMs: number,
): readonly Policy[] => {
  const loaded = useMemo(() => merged(first, pages), [first, pages]);
  // The list is made anew when a policy expires, and not at every tick of the clock.
  const endedMs = loaded.reduce(
    (latest, { expiresMs }) => (expiresMs <= nowMs ? Math.max(latest, expiresMs) : latest),
    0,
  );
  return useMemo(
    () =>
      loaded.map((one) =>
        one.active && one.expiresMs <= endedMs ? { ...one, active: false } : one,
      ),
    [loaded, endedMs],
  );
};

/** The newest policies, and if `wantsOlder` is set, the older active ones that have been loaded. `useFurtherPages` loads more of those. */
export const useWithOlder = (wantsOlder: boolean, nowMs: number) => {
  const first = usePolicies().data;
  const hasOlder = wantsOlder && first !== undefined && first.next !== null;
  const older = usePolicyPages(ACTIVE, hasOlder);
  const pages = hasOlder ? older.data?.pages : undefined;
  return { first, hasOlder, older, pages, policies: useMerged(first, pages, nowMs) };
};

/** The newest `wanted` policies that the agent holds back. Older pages are loaded only while some are missing. */
export const useHeld = (wanted: number, nowMs: number): readonly Policy[] => {
  const { hasOlder, older, policies } = useWithOlder(wanted > 0, nowMs);
  const held = policies.filter(
    ({ active, enforcement }) => active && enforcement?.status === 'held',
  );
  useFurtherPages(older, hasOlder && held.length < wanted);
  return held.slice(0, wanted);
};

export const useAllPolicies = (nowMs: number) => {
  const { data: first, error: firstError, isPending } = usePolicies();
  const packets = useLive().overview?.enforcement?.packets;
  const pages = usePolicyPages(FIRST, !isPending, packets);
  useFurtherPages(pages, true);
  const { data, hasNextPage } = pages;
  const error = firstError ?? pages.error;
  const policies = useMerged(first, data?.pages, nowMs);
  const isKnown = data !== undefined;
  const isWhole = isKnown && !hasNextPage;
  // The state counts an expired policy until the next block, which a quiet chain does not make.
  const inForce = isWhole
    ? policies.filter(({ active }) => active).length
    : (first ?? data?.pages[0])?.activeInState;
  // Only the pages follow the packets, so `first` may have older counts.
  const knownPackets = useMemo(
    () =>
      merged(undefined, data?.pages).reduce(
        (sum, one) => sum + (one.enforcement?.knownPackets ?? 0),
        0,
      ),
    [data],
  );
  return { policies, knownPackets, inForce, isWhole, error, isKnown };
};
