/** One run of a system, from its first message to its report: when it ends and what is shown meanwhile. */
import { filter, firstValueFrom, from, map, merge, Observable, switchMap } from 'rxjs';
import { monotonicMs } from '#native/clock.ts';
import { longTimer } from '#native/long-timer.ts';
import type { LogFields } from '#runtime/actor.ts';
import type { RuntimeEvent } from '#runtime/events.ts';
import { openScreen, type Terminal } from '#runtime/live/screen.ts';
import { statusLines, type ViewHeader } from '#runtime/live/status-view.ts';
import { type Frame, frames, snapshots } from '#runtime/live/stream.ts';
import type { Log } from '#runtime/log.ts';
import { gaugeOf, restartsOf, type Snapshot, stagesOf } from '#runtime/metrics/snapshot.ts';
import { redact } from '#runtime/topology/secrets.ts';
import { escaped } from './escaped.ts';
import { type LogLine, logLine } from './event-log.ts';
import type { Launched } from './launch.ts';

const REDRAW_MS = 500;
const PROGRESS_MS = 10_000;

/** The reason that is logged when a node with a finite source stops by itself. */
export const SOURCE_ENDED = 'the source has ended, and all that it caused is acknowledged';

export type SessionEnd =
  | { readonly why: 'signal'; readonly text: string }
  | { readonly why: 'time'; readonly text: string }
  | { readonly why: 'complete'; readonly text: string }
  | { readonly why: 'failed'; readonly text: string }
  /** An actor has not started: there is nothing to report. */
  | { readonly why: 'unstarted'; readonly text: string };

/** Shows a session as a live view on a terminal, or as log lines elsewhere. */
export type Display = {
  readonly say: (line: LogLine) => void;
  /** The system is being stopped. */
  readonly stopping: (text: string) => void;
  /** Shows the final state and restores the terminal. */
  readonly close: () => Promise<void>;
};

/** The progress figures that are logged when there is no live view. */
const progress = (now: Snapshot): LogFields => ({
  ...stagesOf(now),
  height: gaugeOf(now, 'replica', 'consensus_height'),
  restarts: restartsOf(now.tree),
});

/** Log lines, one for each event that is severe enough, and one for the progress every ten seconds. */
export const logDisplay = (log: Log, take: () => Promise<Snapshot>): Display => {
  const told = snapshots(take, PROGRESS_MS).subscribe((now) =>
    log.write('info', 'runtime', 'progress', progress(now)),
  );
  return {
    say: ({ level, actor, text, fields }) => log.write(level, actor, text, fields),
    stopping: (text) => log.write('info', 'runtime', `stopping: ${text}`),
    close: async () => {
      told.unsubscribe();
      log.flush();
    },
  };
};

/** The live view; warnings and errors stay above it. */
export const liveDisplay = (
  out: Terminal,
  header: () => ViewHeader,
  take: () => Promise<Snapshot>,
): Display => {
  const screen = openScreen(out);
  let footer: readonly string[] = ['', 'Ctrl-C stops'];
  let isOpen = true;
  const draw = ({ now, before }: Frame): void =>
    screen.draw([...statusLines(header(), now, before, screen.width()), ...footer], !isOpen);
  // Uptime and rates must not jump when the machine's clock is set.
  const timed = async (): Promise<Snapshot> => ({ ...(await take()), atMs: monotonicMs() });
  const view = frames(snapshots(timed, REDRAW_MS)).subscribe(draw);
  const drawLast = async (): Promise<void> => {
    footer = [];
    try {
      draw({ now: await timed(), before: undefined });
    } catch {
      // The system never started, and its errors are printed separately.
    }
  };
  return {
    say: ({ level, actor, text }) => {
      if (level !== 'warn' && level !== 'error') return;
      screen.above(escaped(`${level} ${actor}: ${redact(text)}`));
    },
    stopping: (text) => {
      footer = ['', `stopping: ${text}`, 'Ctrl-C again stops at once'];
    },
    close: async () => {
      if (!isOpen) return;
      isOpen = false;
      view.unsubscribe();
      await drawLast();
    },
  };
};

/** Shows every event. Returns a function that unsubscribes. */
export const show = (events: Observable<RuntimeEvent>, display: Display): (() => void) => {
  const shown = events.subscribe((event) => display.say(logLine(event)));
  return () => shown.unsubscribe();
};

/**
 * Resolves with the first reason to end the run: a signal, the time limit, the end of a finite source (`complete`) or a failure. The
 * timer starts, and `complete` is watched, only once every actor is running.
 */
export const sessionEnd = (
  { started, failed }: Pick<Launched, 'started' | 'failed'>,
  complete: Observable<unknown>,
  signals: Observable<string>,
  forMs: number | undefined,
): Promise<SessionEnd> => {
  const startedWell = from(started).pipe(filter((start) => start.ok));
  const ends: Observable<SessionEnd>[] = [
    signals.pipe(map((name) => ({ why: 'signal', text: name }))),
    from(started).pipe(
      filter((start) => !start.ok),
      map(({ error }) => ({ why: 'unstarted', text: error })),
    ),
    from(failed).pipe(map((text) => ({ why: 'failed', text }))),
    startedWell.pipe(
      switchMap(() => complete),
      map(() => ({ why: 'complete', text: SOURCE_ENDED })),
    ),
  ];
  if (forMs !== undefined) {
    const time = new Observable<void>((reader) => longTimer(forMs, () => reader.next()));
    const over = startedWell.pipe(switchMap(() => time));
    ends.push(over.pipe(map(() => ({ why: 'time', text: `${forMs} ms are over` }))));
  }
  return firstValueFrom(merge(...ends));
};
