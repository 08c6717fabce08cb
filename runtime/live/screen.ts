/** A block of lines at the end of a terminal that is redrawn in place. */

export type Terminal = {
  write(text: string): unknown;
  /** The size is 0 or absent if the terminal does not report it. */
  readonly columns?: number;
  readonly rows?: number;
  /** The amount of output that the terminal has not accepted yet. */
  readonly writableLength?: number;
};

export type Screen = {
  /** Replaces what was drawn before. The frame is skipped while earlier output waits, unless it is the last. */
  readonly draw: (lines: readonly string[], isLast?: boolean) => void;
  /** Prints permanent lines above the block. */
  readonly above: (text: string) => void;
  readonly width: () => number;
};

const ESCAPE = '\u001b[';
const HIDE = `${ESCAPE}?25l`;
const SHOW = `${ESCAPE}?25h`;
const CLEAR_BELOW = `${ESCAPE}J`;
const NO_WRAP = `${ESCAPE}?7l`;
const WRAP = `${ESCAPE}?7h`;

/** With this much output waiting, permanent lines are only counted. */
const WAITING_BYTES_MAX = 1 << 20;

/** A dumb terminal, such as the shell of an editor, cannot move its cursor. */
export const canRedraw = (): boolean => process.env.TERM !== 'dumb';

export const openScreen = (out: Terminal): Screen => {
  let drawn: readonly string[] = [];
  let lost = 0;
  const back = (): string =>
    drawn.length === 0 ? '' : `\r${ESCAPE}${drawn.length}A${CLEAR_BELOW}`;
  const fitting = (lines: readonly string[]): readonly string[] =>
    lines.slice(0, Math.max(1, (out.rows || 24) - 1));
  const put = (before: string, lines: readonly string[]): void => {
    // A line that wraps, such as one with double-width characters, would take a row that `back` does not count.
    const block = `${NO_WRAP}${lines.map((line) => `${line}\n`).join('')}${WRAP}`;
    const loss = lost === 0 ? '' : `messages not shown while the terminal was paused: ${lost}\n`;
    // Each frame is a single write, so that the terminal never shows half a frame. It ends with a visible cursor, because
    // Ctrl-Z or SIGKILL may return to the shell at any time.
    out.write(`${HIDE}${back()}${loss}${before}${block}${SHOW}`);
    lost = 0;
    drawn = lines;
  };
  return {
    draw: (lines, isLast = false) => {
      if (isLast || !out.writableLength) put('', fitting(lines));
    },
    above: (text) => {
      if ((out.writableLength ?? 0) > WAITING_BYTES_MAX) lost += 1;
      else put(text.endsWith('\n') ? text : `${text}\n`, drawn);
    },
    width: () => Math.max(20, (out.columns || 80) - 1),
  };
};
