/** The plots of a report as SVG. Their colours come from CSS classes that the page defines. */
import { plain } from '#proto/text.ts';
import { type AlertTimes, PLOTTED_MAX, percent } from './page.ts';
import type { Calibration, ClassFigures } from './score.ts';

/** Escapes untrusted text for HTML and SVG. */
export const escaped = (text: string, max?: number): string =>
  plain(text, max).replace(/[&<>"']/g, (sign) => `&#${sign.charCodeAt(0)};`);

const WIDTH = 960;
const ROW = 24;
/** The x coordinate at which class names are right-aligned. */
const NAMES_X = 220;
const NAME_MAX = 26;
const SHARES = [0, 0.25, 0.5, 0.75, 1];

type Anchor = 'start' | 'middle' | 'end';

const at = (value: number): string => value.toFixed(1);

const svg = (title: string, width: number, height: number, parts: readonly string[]): string =>
  `<svg role="img" aria-label="${title}" viewBox="0 0 ${width} ${height}" width="${width}">\n${parts.join('\n')}\n</svg>`;

const label = (x: number, y: number, text: string, anchor: Anchor = 'start'): string =>
  `<text x="${at(x)}" y="${at(y)}" dy="0.35em" text-anchor="${anchor}">${escaped(text)}</text>`;

const line = (x1: number, y1: number, x2: number, y2: number, kind = 'grid'): string =>
  `<line class="${kind}" x1="${at(x1)}" y1="${at(y1)}" x2="${at(x2)}" y2="${at(y2)}"/>`;

const dot = (x: number, y: number, title: string): string =>
  `<circle class="good" cx="${at(x)}" cy="${at(y)}" r="5"><title>${escaped(title)}</title></circle>`;

/** The y coordinate of a row's centre. Row -1 holds the headings. */
const rowY = (row: number): number => (row + 1.5) * ROW;

const nameAt = (row: number, name: string): string =>
  label(NAMES_X, rowY(row), plain(name, NAME_MAX), 'end');

/** A line down through all rows, with its value below them. */
const tick = (x: number, rows: number, text: string): string =>
  line(x, ROW, x, (rows + 1) * ROW) + label(x, rowY(rows), text, 'middle');

const BAR_WIDTH = 230;
const PANELS = [
  { x: 235, share: 'tpr', kind: 'good', head: 'detected' },
  { x: 535, share: 'fpr', kind: 'bad', head: 'reported falsely' },
] as const;

export const classPlot = (perClass: readonly ClassFigures[]): string => {
  const rows = perClass.slice(0, PLOTTED_MAX);
  const panels = PANELS.flatMap(({ x, share, kind, head }) => [
    label(x, rowY(-1), head),
    ...SHARES.map((step) => tick(x + step * BAR_WIDTH, rows.length, percent(step))),
    ...rows.map(({ [share]: value }, row) => {
      const text = label(x + BAR_WIDTH + 6, rowY(row), percent(value));
      if (!value) return text;
      const width = at(Math.max(2, value * BAR_WIDTH));
      return `<rect class="${kind}" x="${x}" y="${rowY(row) - 8}" width="${width}" height="16"/>${text}`;
    }),
  ]);
  const names = rows.map(
    (one, row) => nameAt(row, one.class) + label(WIDTH, rowY(row), `${one.of}: ${one.n}`, 'end'),
  );
  const height = (rows.length + 2) * ROW;
  return svg('Detection and false rate by class', WIDTH, height, [...panels, ...names]);
};

const SIDE = 360;
const LEFT = 70;
const TOP = 20;

/** High confidences lie close together, so labels go beside the plot, with a line to each dot. */
export const calibrationPlot = (calibration: readonly Calibration[]): string => {
  const x = (share: number): number => LEFT + share * SIDE;
  const y = (share: number): number => TOP + (1 - share) * SIDE;
  const grid = SHARES.flatMap((step) => [
    line(x(step), y(0), x(step), y(1)) + label(x(step), y(0) + 16, String(step), 'middle'),
    line(x(0), y(step), x(1), y(step)) + label(x(0) - 8, y(step), percent(step), 'end'),
  ]);
  const points = calibration
    .toSorted((a, b) => b.right - a.right || a.confidence - b.confidence)
    .map(({ confidence, right, n }, k) => {
      const text = `confidence ${confidence.toFixed(2)}: ${percent(right)} right, n = ${n}`;
      const [textX, textY] = [x(1) + 50, TOP + (k + 1) * ROW];
      const tie = line(x(confidence), y(right), textX - 6, textY, 'tie');
      return tie + dot(x(confidence), y(right), text) + label(textX, textY, text);
    });
  return svg('Share of right incidents by confidence', 800, TOP + SIDE + 50, [
    ...[...grid, line(x(0), y(0), x(1), y(1), 'ideal'), ...points],
    label(x(0.5), y(0) + 38, 'confidence', 'middle'),
    `<g transform="translate(10 ${y(0.5)}) rotate(-90)">${label(0, 0, 'incidents that were right', 'middle')}</g>`,
  ]);
};

/** A live source delivers packets every 0.1 s, so shorter times cannot be distinguished. */
const SOONEST_S = 0.1;
const AXIS = { x: 245, width: 560 };

export const alertPlot = (times: readonly AlertTimes[]): string => {
  const rows = times.slice(0, PLOTTED_MAX);
  const decadeOf = (s: number): number => Math.log10(Math.max(s, SOONEST_S) / SOONEST_S);
  const decades = Math.ceil(
    Math.max(3, ...rows.map(({ seconds }) => decadeOf(seconds.at(-1) ?? 0))),
  );
  const x = (decade: number): number => AXIS.x + (decade / decades) * AXIS.width;
  const ticks = Array.from({ length: decades + 1 }, (_, k) =>
    tick(x(k), rows.length, k === 0 ? `≤ ${SOONEST_S} s` : `${10 ** (k - 1)} s`),
  );
  const marks = rows.flatMap(({ class: name, seconds, files }, row) => [
    nameAt(row, name) + line(x(0), rowY(row), x(decades), rowY(row)),
    ...seconds.map((s) => dot(x(decadeOf(s)), rowY(row), `${s} s`)),
    label(WIDTH, rowY(row), `${seconds.length} of ${files} found`, 'end'),
  ]);
  return svg('Time to the first alert', WIDTH, (rows.length + 2) * ROW, [...ticks, ...marks]);
};
