/** The pages' cached and refreshed queries. Each has one key, so that components share its response. */
import {
  keepPreviousData,
  QueryClient,
  type UseQueryResult,
  useQuery,
} from '@tanstack/react-query';
import { useState } from 'react';
import { FIRST } from '#actors/api/client.ts';
import type { HourView } from '#actors/api/views.ts';
import type { AnomalyPage, PolicyPage, Traffic, WholeAnomaly, WholePolicy } from './answers.ts';
import { ask, Refusal } from './api.ts';
import { useLive } from './live.ts';

const RETRIES = 2;
export const AGAIN_MS = 5000;
const OLD_MS = 10_000;

/** Whether the failure is transient: the browser or a proxy cannot reach the node, or it is busy. Other errors are final. */
export const isPassing = (fault: Error | null): boolean =>
  fault instanceof Refusal && [0, 429, 502, 503, 504].includes(fault.status);

export const client = new QueryClient({
  defaultOptions: {
    queries: {
      staleTime: 2000,
      // A browser that has lost its network still reaches a node on its own machine.
      networkMode: 'always',
      retry: (failures, fault) => failures < RETRIES && isPassing(fault),
      // After a transient failure, the query is repeated for as long as the page is visible.
      refetchInterval: ({ state }) => (isPassing(state.error) ? AGAIN_MS : false),
      placeholderData: keepPreviousData,
    },
  },
});

type Known<T> = {
  readonly data: T | undefined;
  readonly error: Error | null;
  readonly isPending: boolean;
};

/**
 * Keeps the failure of `path` until the next attempt has ended. A query without data forgets its error whenever it asks again, so a page
 * would alternate between the failure and waiting on a node that lacks that part.
 */
const useKnown = <T>(path: string | undefined, query: UseQueryResult<T>): Known<T> => {
  const [failed, setFailed] = useState<{ path: string | undefined; error: Error }>();
  const { data, error, isPending, isPlaceholderData } = query;
  if (failed !== undefined && failed.path === path && (isPending || isPlaceholderData)) {
    return { data: undefined, error: failed.error, isPending: false };
  }
  const fault = data === undefined && error !== null ? error : undefined;
  if (fault !== failed?.error) setFailed(fault && { path, error: fault });
  return { data, error, isPending };
};

export const useAnswer = <T>(path: string | undefined, everyMs?: number): Known<T> => {
  const query = useQuery({
    queryKey: [path],
    queryFn: ({ signal }) => ask<T>(path!, { signal }),
    enabled: path !== undefined,
    ...(everyMs !== undefined && { refetchInterval: everyMs }),
  });
  return useKnown(path, query);
};

/** `seen` holds the latest counts from the live overview, so the query key changes with them. */
const counted = <T>(path: string, seen = '') => ({
  queryKey: [path, seen],
  queryFn: ({ signal }: { readonly signal: AbortSignal }) => ask<T>(path, { signal }),
  // The results for earlier counts are not used again.
  gcTime: OLD_MS,
});

/** Refetches when the counts in the live overview change, instead of polling. */
const useCounted = <T>(path: string, seen?: string): Known<T> =>
  useKnown(path, useQuery(counted<T>(path, seen)));

export const useAnomalies = () => useCounted<AnomalyPage>(FIRST.anomalies, useLive().news?.reports);

export const usePolicies = () => useCounted<PolicyPage>(FIRST.policies, useLive().news?.policies);

/** Prefetches the lists. Each promise resolves when its request has succeeded or failed. */
export const askFirstLists = (): readonly Promise<void>[] =>
  [FIRST.anomalies, FIRST.policies].map((path) => client.prefetchQuery(counted(path)));

export const useAnomaly = (id: string) =>
  useAnswer<WholeAnomaly>(`/anomalies/${encodeURIComponent(id)}`, 10_000);
/** How many `previous` links are followed. An attack may have grown out of others, which were reported under other names. */
const OLDER_MAX = 20;
const firstOf = async (id: string, signal: AbortSignal): Promise<WholeAnomaly> => {
  const known = (one: string) =>
    ask<WholeAnomaly>(`/anomalies/${encodeURIComponent(one)}`, { signal });
  let first = await known(id);
  for (let k = 0; k < OLDER_MAX; k++) {
    const previous = first.chain?.payload?.previous;
    if (typeof previous !== 'string' || previous === '') break;
    try {
      first = await known(previous);
    } catch (fault) {
      if (fault instanceof Refusal && fault.status === 404) break; // That report has been deleted.
      throw fault;
    }
  }
  return first;
};

/** The first report of the attack that the report `id` belongs to. */
export const useFirstReport = (id: string) =>
  useQuery({
    queryKey: ['first report', id],
    queryFn: ({ signal }) => firstOf(id, signal),
    refetchInterval: 10_000,
  });

/** `id` is the attack's first report, and `until` is the time of its last. */
export const useTraffic = (id: string, until: number) =>
  useAnswer<Traffic>(`/anomalies/${encodeURIComponent(id)}/traffic?until=${until}`, 10_000);
export const usePolicy = (id: string | undefined) =>
  useAnswer<WholePolicy>(id && `/policies/${encodeURIComponent(id)}`, 10_000);
export const useHour = () => useAnswer<HourView>('/dashboard/hour', 30_000);
