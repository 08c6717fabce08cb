/** Provides snapshots of a running system as a stream that all subscribers share. */
import {
  catchError,
  EMPTY,
  exhaustMap,
  from,
  map,
  type Observable,
  scan,
  share,
  timer,
} from 'rxjs';
import type { Snapshot } from '#runtime/metrics/snapshot.ts';

/** The number of snapshot intervals over which rates are computed. */
const RATE_SPAN = 5;

/**
 * Emits a snapshot every `periodMs`. No snapshot is requested while another is pending. A failed snapshot is skipped, because the
 * next one may succeed.
 */
export const snapshots = (take: () => Promise<Snapshot>, periodMs: number): Observable<Snapshot> =>
  timer(0, periodMs).pipe(
    exhaustMap(() => from(take()).pipe(catchError(() => EMPTY))),
    share(),
  );

export type Frame = { readonly now: Snapshot; readonly before: Snapshot | undefined };

/** Pairs each snapshot with an earlier one, from which rates are computed. */
export const frames = (source: Observable<Snapshot>): Observable<Frame> =>
  source.pipe(
    scan((window: readonly Snapshot[], one) => [...window.slice(-RATE_SPAN), one], []),
    map((window) => ({ now: window.at(-1)!, before: window.length > 1 ? window[0] : undefined })),
  );
