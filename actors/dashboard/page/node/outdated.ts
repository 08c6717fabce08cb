/** A query keeps its last answer when it fails, so the page must say that it shows old data. */
import { notifyManager } from '@tanstack/react-query';
import { useSyncExternalStore } from 'react';
import { client } from './queries.ts';

const cache = client.getQueryCache();

// The cache also changes while components render, when React accepts no updates.
const subscribe = (listener: () => void): (() => void) =>
  cache.subscribe(notifyManager.batchCalls(listener));

const oldestFailed = () =>
  cache
    .findAll({ type: 'active' })
    .map(({ state }) => state)
    .filter(({ data, error }) => data !== undefined && error !== null)
    .sort((a, b) => a.dataUpdatedAt - b.dataUpdatedAt)[0];

/** The state of the oldest answer on the page that could not be renewed. Its times are by the browser's clock. */
export const useOutdated = () => useSyncExternalStore(subscribe, oldestFailed);
