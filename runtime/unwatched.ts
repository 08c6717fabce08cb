/**
 * Reports problems of a system that was started without a `watch` function: crashes, warnings and errors go to standard error,
 * and when the system gives up, the process ends with a failing exit code. Otherwise a program whose actors all fail would look
 * like one that has done its work.
 */
import { Console } from 'node:console';
import { type RuntimeEvent, whyEscalated } from './events.ts';
import { shownError } from './flight/report.ts';
import { type Lines, openLines } from './lines.ts';
import type { System } from './system.ts';

/** Control characters would let the text of a message write anything on a terminal. */
const printable = (text: string): string =>
  // biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is replaced
  text.replace(/[\x00-\x08\x0b-\x1f\x7f-\x9f]/g, '\uFFFD');

/** Formats an event as a line of text. Returns undefined if the event is not a problem. */
export const problemText = (event: RuntimeEvent): string | undefined => {
  switch (event.kind) {
    case 'crash': {
      const { path, kind, error, stack } = event.crash;
      return printable(`${path} crashed in ${kind}: ${shownError(stack === '' ? error : stack)}`);
    }
    case 'log': {
      if (event.level !== 'warn' && event.level !== 'error') return undefined;
      const who = event.path === '' ? 'runtime' : event.path;
      return printable(`${who} ${event.level}: ${shownError(event.text)}`);
    }
    case 'escalated':
      return `${event.path === '' ? 'the system' : event.path} gives up: ${whyEscalated(event)}`;
    case 'deadlock':
      return `${event.paths.join(', ')}: these actors wait for each other, so ${event.discarded} messages are discarded`;
    case 'stuck':
      return `${event.paths.join(', ')}: a native call does not return, so the thread cannot end`;
    default:
      return undefined;
  }
};

/**
 * In cluster mode, pm2 collects a program's log by replacing `write`. Other replacements pass the text on to the stream, which queues
 * without limit for a stalled reader and ends the program when the reader has gone.
 */
const isCollectedByPm2 = (): boolean =>
  process.env.exec_mode === 'cluster_mode' && Object.hasOwn(process.stderr, 'write');

export type Reporter = {
  readonly watch: (event: RuntimeEvent) => void;
  /** Called after a successful start. A failed start needs no report, because the caller gets the rejection. */
  readonly started: (system: Pick<System, 'whenStopped'>) => void;
};

export const openReporter = (lines: Lines = openLines(2)): Reporter => ({
  watch: (event) => {
    const text = problemText(event);
    if (text === undefined) return;
    if (isCollectedByPm2()) new Console(process.stderr).log(text);
    else lines.write(`${text}\n`);
  },
  started: (system) => {
    void system.whenStopped.then(({ reason }) => {
      if (reason === 'failed') process.exitCode ||= 1;
      lines.flush();
    });
  },
});
