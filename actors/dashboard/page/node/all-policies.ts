/** Loads all policies of the chain page by page, so that the first appear at once and the search eventually covers all. */
import { useInfiniteQuery } from '@tanstack/react-query';
import { useEffect, useMemo } from 'react';
import type { Policy, PolicyPage } from './answers.ts';
import { ask } from './api.ts';
import { usePolicies } from './queries.ts';

const FIRST = '/policies?limit=200';

export const useAllPolicies = () => {
  const pages = useInfiniteQuery({
    queryKey: ['all policies'],
    queryFn: ({ pageParam, signal }) => ask<PolicyPage>(pageParam, { signal }),
    initialPageParam: FIRST,
    getNextPageParam: ({ next }) => next,
    staleTime: 300_000,
  });
  const { data, hasNextPage, isFetching, fetchNextPage, error } = pages;
  // biome-ignore lint/correctness/useExhaustiveDependencies: a page may come so fast that nothing else has changed since the last
  useEffect(() => {
    if (hasNextPage && !isFetching && error === null) void fetchNextPage();
  }, [data, hasNextPage, isFetching, fetchNextPage, error]);
  // Later changes appear in the list of the newest policies, which is refetched whenever their count changes.
  const first = usePolicies().data;
  const newest = first?.policies;
  const policies = useMemo(() => {
    const byId = new Map<string, Policy>();
    for (const one of newest ?? []) byId.set(one.id, one);
    for (const page of data?.pages ?? []) {
      for (const one of page.policies) if (!byId.has(one.id)) byId.set(one.id, one);
    }
    return [...byId.values()].sort((a, b) => b.committedMs - a.committedMs);
  }, [data, newest]);
  const isKnown = data !== undefined;
  const inForce = (first ?? data?.pages[0])?.activeInState;
  return { policies, inForce, isWhole: isKnown && !hasNextPage, error, isKnown };
};
