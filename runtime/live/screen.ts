/** A block of lines at the end of a terminal that is redrawn in place. */

export type Terminal = {
  write(text: string): unknown;
  /** The size is 0 or absent if the terminal does not report it. */
  readonly columns?: number;
  readonly rows?: number;
};

export type Screen = {
  /** Replaces what was drawn before. */
  readonly draw: (lines: readonly string[]) => void;
  /** Prints permanent lines above the block. */
  readonly above: (text: string) => void;
  /** Shows the cursor again and leaves the block on the screen. */
  readonly showCursor: () => void;
  readonly width: () => number;
};

const ESCAPE = '\u001b[';
const HIDE = `${ESCAPE}?25l`;
const SHOW = `${ESCAPE}?25h`;
const CLEAR_BELOW = `${ESCAPE}J`;
const NO_WRAP = `${ESCAPE}?7l`;
const WRAP = `${ESCAPE}?7h`;

/** A dumb terminal, such as the shell of an editor, cannot move its cursor. */
export const canRedraw = (): boolean => process.env.TERM !== 'dumb';

export const openScreen = (out: Terminal): Screen => {
  let drawn: readonly string[] = [];
  const back = (): string =>
    drawn.length === 0 ? '' : `\r${ESCAPE}${drawn.length}A${CLEAR_BELOW}`;
  const fitting = (lines: readonly string[]): readonly string[] =>
    lines.slice(0, Math.max(1, (out.rows || 24) - 1));
  const put = (before: string, lines: readonly string[]): void => {
    // A line that wraps, such as one with double-width characters, would take a row that `back` does not count.
    const block = `${NO_WRAP}${lines.map((line) => `${line}\n`).join('')}${WRAP}`;
    // Each frame is a single write, so that the terminal never shows half a frame.
    out.write(`${HIDE}${back()}${before}${block}`);
    drawn = lines;
  };
  return {
    draw: (lines) => put('', fitting(lines)),
    above: (text) => put(text.endsWith('\n') ? text : `${text}\n`, drawn),
    showCursor: () => void out.write(SHOW),
    width: () => Math.max(20, (out.columns || 80) - 1),
  };
};
