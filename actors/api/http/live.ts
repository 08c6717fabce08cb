/** The overview as server-sent events (HTML standard, section 9.2), one source for all who listen. */
import type { ServerResponse } from 'node:http';
import {
  catchError,
  EMPTY,
  exhaustMap,
  from,
  map,
  type Observable,
  ReplaySubject,
  share,
  timer,
} from 'rxjs';
import type { View } from '../views.ts';

/** Frames that a client may leave unread before it is disconnected. */
const SKIPPED_MAX = 30;

/**
 * Emits a frame every `periodMs` while there are subscribers, and does no work otherwise. Only one overview is requested at a time,
 * and a failed one is skipped. A new subscriber gets the latest frame at once, unless it is so old that it would hide such failures.
 */
export const liveFrames = (
  take: () => Promise<View>,
  periodMs: number,
  onFailure: (reason: unknown) => void,
): Observable<Uint8Array> =>
  timer(0, periodMs).pipe(
    exhaustMap(() =>
      from(take()).pipe(
        catchError((reason: unknown) => {
          onFailure(reason);
          return EMPTY;
        }),
      ),
    ),
    map((view) => Buffer.from(`event: overview\ndata: ${JSON.stringify(view)}\n\n`)),
    share({
      connector: () => new ReplaySubject<Uint8Array>(1, 2 * periodMs),
      resetOnRefCountZero: true,
    }),
  );

/** Writes frames until the client disconnects. A client that stops reading misses frames, and is eventually disconnected. */
export const follow = (
  frames: Observable<Uint8Array>,
  response: ServerResponse,
  onEnd: () => void,
): void => {
  let skipped = 0;
  const listening = frames.subscribe((frame) => {
    if (!response.writableNeedDrain) {
      skipped = 0;
      response.write(frame);
    } else if (++skipped > SKIPPED_MAX) {
      response.destroy();
    }
  });
  response.once('close', () => {
    listening.unsubscribe();
    onEnd();
  });
};
