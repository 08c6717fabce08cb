/** The report as terminal text. Names and labels are untrusted input, so they are sanitised. */
import { plain } from '#proto/text.ts';
import { markdown } from '../../kit/markdown.ts';
import { expectedOf } from './classes.ts';
import type { Incident } from './incidents.ts';
import { type Calibration, type CaptureFigures, figure, isRight, type Report } from './score.ts';

export const percent = (share: number | null): string =>
  share === null ? '-' : `${Number((100 * figure(share, 3)).toPrecision(12))} %`;

/** Limits a plot's rows, because a column mistaken for labels may have thousands of values. */
export const PLOTTED_MAX = 100;

const INCIDENTS_SHOWN = 3;

export const sentence = ({ threat, source, target, action, firstAlertS }: Incident): string =>
  `${threat} ${source || '*'} > ${target || '*'} after ${firstAlertS} s: ${action}`;

const cell = ({ incidents }: CaptureFigures): string => {
  const more = incidents.length - INCIDENTS_SHOWN;
  const lines = incidents.slice(0, INCIDENTS_SHOWN).map(sentence);
  return [...lines, ...(more > 0 ? [`and ${more} more`] : [])].join('; ') || '-';
};

/** Summarises false alarms on benign traffic, which decide whether users keep the product on. */
export const falseAlarms = ({ captures }: Report): string => {
  const ordinary = captures.filter((one) => expectedOf(one.class)?.length === 0);
  if (ordinary.length === 0) return 'No capture of ordinary traffic alone.';
  const hours = ordinary.reduce((sum, one) => sum + one.hours, 0);
  const incidents = ordinary.flatMap((one) => one.incidents);
  const drops = incidents.filter(({ action }) => action === 'drop').length;
  return `Ordinary traffic: ${hours.toFixed(2)} hours, ${incidents.length} false incidents, ${drops} of them with a drop.`;
};

export const calibrationTable = (calibration: readonly Calibration[]): string =>
  markdown(
    ['confidence', 'right', 'incidents'],
    calibration.map(({ confidence, right, n }) => [confidence, percent(right), n]),
  );

export type AlertTimes = {
  readonly class: string;
  /** The time to the first correct incident in each file that has one, in ascending order. */
  readonly seconds: readonly number[];
  readonly files: number;
};

/** Returns the alert times for each attack class among the files. */
export const alertTimesOf = ({ captures }: Report): AlertTimes[] =>
  [...Map.groupBy(captures, (one) => one.class)].flatMap(([name, files]) => {
    const expected = expectedOf(name);
    if (!expected?.length) return [];
    const seconds = files
      .flatMap(
        ({ incidents }) => incidents.find((one) => isRight(expected, one))?.firstAlertS ?? [],
      )
      .sort((a, b) => a - b);
    return { class: name, seconds, files: files.length };
  });

const BAR_WIDTH = 20;
const NAME_MAX = 26;

/** The bar is empty only for a share of exactly 0, and full only for exactly 1. */
const bar = (share: number | null): string => {
  if (share === null) return `${' '.repeat(BAR_WIDTH)} ${'-'.padStart(6)}`;
  const between = Math.min(BAR_WIDTH - 1, Math.max(1, Math.round(share * BAR_WIDTH)));
  const filled = share === 0 || share === 1 ? share * BAR_WIDTH : between;
  return `${'█'.repeat(filled).padEnd(BAR_WIDTH, '·')} ${percent(share).padStart(6)}`;
};

/** Pads each column to its widest cell, and indents the rows as a Markdown code block. */
const aligned = (rows: readonly (readonly string[])[]): string => {
  const widths = rows[0]!.map((_, k) => Math.max(...rows.map((row) => row[k]!.length)));
  return rows
    .map((row) => `    ${row.map((text, k) => text.padEnd(widths[k]!)).join('  ')}`.trimEnd())
    .join('\n');
};

const classPlot = ({ perClass }: Report): string =>
  aligned([
    ['class', 'detected', 'false', 'n'],
    ...perClass
      .slice(0, PLOTTED_MAX)
      .map((one) => [plain(one.class, NAME_MAX), bar(one.tpr), bar(one.fpr), String(one.n)]),
  ]);

export const NO_CALIBRATION = 'No incident of which it is known whether it is right.';

const calibrationPlot = ({ calibration }: Report): string =>
  calibration.length === 0
    ? NO_CALIBRATION
    : aligned([
        ['confidence', 'right', 'incidents'],
        ...calibration.map(({ confidence, right, n }) => [bar(confidence), bar(right), String(n)]),
      ]);

const inCell = (text: string): string => plain(text).replace(/[\\|]/g, '\\$&');

/** `joins` says which files were judged as one. */
export const pageOf = (report: Report, joins: readonly string[]): string => {
  const classes = markdown(
    ['class', 'counted', 'n', 'detected', 'false', 'abstained'],
    report.perClass.map((one) => [
      ...[inCell(one.class), one.of, one.n],
      ...[one.tpr, one.fpr, one.abstain].map(percent),
    ]),
  );
  const captures = markdown(
    ['file', 'hours', 'incidents'],
    report.captures.map((one) => [inCell(one.file), one.hours.toFixed(3), cell(one)]),
  );
  return [
    ...[classes, falseAlarms(report), captures, ...joins],
    ...[calibrationTable(report.calibration), classPlot(report), calibrationPlot(report)],
  ].join('\n\n');
};
