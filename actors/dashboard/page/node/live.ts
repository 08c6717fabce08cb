/**
 * The node's live overview, as one stream for the whole page. It tracks the age of the last event and reconnects by itself. If the
 * node accepts no further listener, it polls instead.
 */
import { useSyncExternalStore } from 'react';
import { FIRST } from '#actors/api/client.ts';
import { type News, newsOf } from '../words/news.ts';
import { steady } from '../words/steady.ts';
import type { Overview } from './answers.ts';
import { ask, PREFIX } from './api.ts';

export type Live = {
  readonly overview: Overview | undefined;
  /** By this browser's clock; 0: nothing yet. */
  readonly heardMs: number;
  /** That of the node less that of this browser, ms. */
  readonly aheadMs: number;
  /** Frames of the last minute as they came, oldest first: rates come from them. */
  readonly minute: readonly Overview[];
  readonly isConnected: boolean;
  readonly news: News | undefined;
};

const RATES_MS = 60_000;
const RETRY_MS = 2000;
const ASKING_MS = 3000;
/** A stream whose node has vanished without a word looks open. */
export const SILENT_MS = 6000;

let live: Live = {
  ...{ overview: undefined, heardMs: 0, aheadMs: 0, minute: [], isConnected: false },
  news: undefined,
};
const listeners = new Set<() => void>();

const change = (next: Partial<Live>): void => {
  live = { ...live, ...next };
  for (const listener of listeners) listener();
};

const heard = (frame: Overview): void => {
  const heardMs = Date.now();
  // A node that has started again counts from zero.
  const isSame = frame.stages.flows >= (live.overview?.stages.flows ?? 0);
  const minute = isSame ? live.minute.filter((one) => frame.atMs - one.atMs < RATES_MS) : [];
  const overview = steady(frame, minute);
  change({
    ...{ overview, heardMs, aheadMs: overview.atMs - heardMs, isConnected: true },
    minute: [...minute, frame],
    news: newsOf(live.news, overview),
  });
};

let source: EventSource | undefined;
let timer: ReturnType<typeof setTimeout> | undefined;
/** False for somebody who may not read it: what is on its way then leads to no further question. */
let isWanted = false;

const later = (ms: number, next: () => void): void => {
  clearTimeout(timer);
  if (isWanted) timer = setTimeout(next, ms);
};

/** A question to a node that has vanished is never refused, so it is given up as a silent stream is. */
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
  } catch {
    change({ isConnected: false });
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

/** Nobody looks at a page in the background: the node need not tell it anything. */
const follow = (): void => {
  if (isWanted && document.visibilityState === 'visible') return listen();
  clearTimeout(timer);
  source?.close();
};

/** Once for the whole page. Resolves in any case: the stream says more. */
let first: Promise<void> | undefined;
export const hearFirst = (): Promise<void> => {
  first ??= askOverview().then(heard, () => {});
  return first;
};

/** For whoever may read it. Returns what ends it. */
export const startLive = (): (() => void) => {
  isWanted = true;
  document.addEventListener('visibilitychange', follow);
  // The answer is on its way since the page itself was: the stream begins behind it.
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
