/**
 * The node's live overview, as one stream for the whole page. It tracks the age of the last event and reconnects by itself. If the
 * node accepts no further listener, it polls instead.
 */
import { useEffect, useRef, useSyncExternalStore } from 'react';
import { FIRST } from '#actors/api/client.ts';
import { type News, newsOf } from '../words/news.ts';
import { steady } from '../words/steady.ts';
import type { Overview } from './answers.ts';
import { ask, PREFIX, Refusal } from './api.ts';

export type Live = {
  readonly overview: Overview | undefined;
  /** When the last frame arrived, by the browser's clock; 0 before the first. */
  readonly heardMs: number;
  /** How far the node's clock is ahead of the browser's. */
  readonly aheadMs: number;
  /** The unmodified frames of the last minute, oldest first. Rates are computed from them. */
  readonly minute: readonly Overview[];
  readonly isConnected: boolean;
  /** Whether the node answers, but no longer knows the user. */
  readonly isRefused: boolean;
  readonly news: News | undefined;
};

const RATES_MS = 60_000;
const RETRY_MS = 2000;
const ASKING_MS = 3000;
/** The timeout for a silent stream. A stream looks open if the node vanishes without closing it. */
export const SILENT_MS = 6000;

let live: Live = {
  ...{ overview: undefined, heardMs: 0, aheadMs: 0, minute: [], isConnected: false },
  isRefused: false,
  news: undefined,
};
const listeners = new Set<() => void>();

const change = (next: Partial<Live>): void => {
  live = { ...live, ...next };
  for (const listener of listeners) listener();
};

const heard = (frame: Overview): void => {
  const heardMs = Date.now();
  // A node that has started again counts from zero. Which stages it counts depends on its role.
  const before: { readonly [stage: string]: number } = live.overview?.stages ?? {};
  const isSame = Object.entries(frame.stages).every(([stage, n]) => n >= (before[stage] ?? 0));
  // Frames from before the node's clock was set back would stay until it has caught up with them.
  const isRecent = ({ atMs }: Overview): boolean =>
    atMs <= frame.atMs && frame.atMs - atMs < RATES_MS;
  const minute = isSame ? live.minute.filter(isRecent) : [];
  const overview = steady(frame, minute);
  change({
    ...{ overview, heardMs, aheadMs: overview.atMs - heardMs, isConnected: true },
    isRefused: false,
    minute: [...minute, frame],
    news: newsOf(live.news, overview),
  });
};

let source: EventSource | undefined;
let timer: ReturnType<typeof setTimeout> | undefined;
/** False while the user may not read the overview. Requests in flight then schedule no further ones. */
let isWanted = false;

const later = (ms: number, next: () => void): void => {
  clearTimeout(timer);
  if (isWanted) timer = setTimeout(next, ms);
};

/** A request to a node that has vanished hangs, so it has the same timeout as a silent stream. */
const askOverview = async (): Promise<Overview> => {
  const patience = new AbortController();
  const limit = setTimeout(() => patience.abort(), SILENT_MS);
  try {
    return await ask<Overview>(FIRST.overview, { signal: patience.signal });
  } finally {
    clearTimeout(limit);
  }
};

const askOnce = async (): Promise<void> => {
  try {
    heard(await askOverview());
    later(ASKING_MS, () => void askOnce());
  } catch (fault) {
    change({ isConnected: false, isRefused: fault instanceof Refusal && fault.status === 401 });
    later(RETRY_MS, listen);
  }
};

const listen = (): void => {
  source?.close();
  source = new EventSource(`${PREFIX}/live`);
  source.addEventListener('overview', (event: MessageEvent<string>) => {
    heard(JSON.parse(event.data) as Overview);
    later(SILENT_MS, listen);
  });
  source.addEventListener('error', () => {
    source?.close();
    void askOnce();
  });
  later(SILENT_MS, () => {
    change({ isConnected: false });
    listen();
  });
};

/** Keeps the stream open only while the page is visible. */
const follow = (): void => {
  if (isWanted && document.visibilityState === 'visible') return listen();
  clearTimeout(timer);
  source?.close();
};

/** The first overview is requested once per page load. A failure is ignored, because the stream reports the connection's state. */
let first: Promise<void> | undefined;
export const hearFirst = (): Promise<void> => {
  first ??= askOverview().then(heard, () => {});
  return first;
};

/** Starts the stream for a user who may read it, and returns a function that stops it. */
export const startLive = (): (() => void) => {
  isWanted = true;
  document.addEventListener('visibilitychange', follow);
  // The first overview is preloaded with the page, so the stream starts after it has arrived.
  void hearFirst().then(follow);
  return () => {
    isWanted = false;
    document.removeEventListener('visibilitychange', follow);
    follow();
  };
};

const subscribe = (listener: () => void): (() => void) => {
  listeners.add(listener);
  return () => listeners.delete(listener);
};

export const useLive = (): Live => useSyncExternalStore(subscribe, () => live);

/** Whether the node has answered before, and does not now. */
export const isLostIn = ({ isConnected, heardMs }: Live): boolean => !isConnected && heardMs > 0;

/** Calls `onReturn` each time the node answers again after it was lost. */
export const useReturn = (onReturn: () => void): void => {
  const isLost = isLostIn(useLive());
  const wasLost = useRef(false);
  useEffect(() => {
    if (wasLost.current && !isLost) onReturn();
    wasLost.current = isLost;
  }, [isLost, onReturn]);
};
