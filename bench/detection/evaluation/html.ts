/** The findings as one page of HTML that loads nothing and runs nothing. */
import type { Findings } from './findings.ts';
import {
  alertTimesOf,
  falseAlarms,
  NO_CALIBRATION,
  PLOTTED_MAX,
  percent,
  sentence,
} from './page.ts';
import { alertPlot, calibrationPlot, classPlot, escaped } from './plots.ts';
import type { CaptureFigures, Report } from './score.ts';

const STYLE = `
body { font: 15px/1.45 system-ui, sans-serif; color: #1c2330; background: #fff; max-width: 960px; margin: 2em auto; padding: 0 1em }
h1 { font-size: 1.5em } h2 { font-size: 1.15em; margin: 1.8em 0 0.3em }
h1, li, td:first-child { overflow-wrap: anywhere }
svg { max-width: 100%; font-size: 13px; fill: #1c2330 }
.good { fill: #1f6fb5 } .bad { fill: #c8500f } circle { fill-opacity: 0.75 }
.grid { stroke: #dde1e7 } .tie { stroke: #9db9d3 } .ideal { stroke: #5b6575; stroke-dasharray: 5 4 }
table { border-collapse: collapse; width: 100%; font-size: 13px }
th, td { text-align: left; vertical-align: top; padding: 3px 12px 3px 0; border-bottom: 1px solid #dde1e7 }
td:first-child { max-width: 340px }
`;

const LINE_MAX = 2_000;
const INCIDENTS_SHOWN = 20;

/** A cell is a line of text or several. */
const table = (head: readonly string[], rows: readonly (string | string[])[][]): string => {
  const cell = (lines: string | string[]): string =>
    `<td>${[lines]
      .flat()
      .map((text) => escaped(text))
      .join('<br>')}</td>`;
  const body = rows.map((row) => `<tr>${row.map(cell).join('')}</tr>`).join('\n');
  return `<table>\n<tr>${head.map((text) => `<th>${text}</th>`).join('')}</tr>\n${body}\n</table>`;
};

const list = (title: string, lines: readonly string[]): string =>
  lines.length === 0
    ? ''
    : `<h2>${title}</h2>\n<ul>${lines.map((text) => `<li>${escaped(text, LINE_MAX)}</li>`).join('\n')}</ul>`;

const incidentLines = ({ incidents }: CaptureFigures): string[] => {
  const more = incidents.length - INCIDENTS_SHOWN;
  const lines = incidents.slice(0, INCIDENTS_SHOWN).map(sentence);
  return more > 0 ? [...lines, `and ${more} more`] : lines;
};

const plots = (report: Report): string => {
  const times = alertTimesOf(report);
  return `<h2>Detection and false rate</h2>
<p>A dash stands where a class is no attack, or where nobody knows what would be right.
${report.perClass.length > PLOTTED_MAX ? `The plots have the first ${PLOTTED_MAX} classes, the table below has all.` : ''}</p>
${classPlot(report.perClass)}
<h2>Calibration</h2>
<p>On the dashed diagonal, incidents are as often right as their confidence says.</p>
${report.calibration.length === 0 ? `<p>${NO_CALIBRATION}</p>` : calibrationPlot(report.calibration)}
<h2>Time to the first alert</h2>
<p>A dot for each file: the traffic from its first packet to the first incident by a right name.</p>
${times.length === 0 ? '<p>No file is named after an attack.</p>' : alertPlot(times)}`;
};

const tables = ({ perClass, captures }: Report): string => {
  const classes = table(
    ['class', 'counted', 'n', 'detected', 'false', 'abstained'],
    perClass.map((one) => [
      ...[one.class, one.of, String(one.n)],
      ...[one.tpr, one.fpr, one.abstain].map(percent),
    ]),
  );
  const files = table(
    ['file', 'hours', 'incidents'],
    captures.map((one) => [one.file, one.hours.toFixed(3), incidentLines(one)]),
  );
  return `<h2>Classes</h2>\n${classes}\n<h2>Files</h2>\n${files}`;
};

export const htmlOf = (
  folder: string,
  { report, joins, notes }: Findings,
): string => `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<title>Evaluation of ${escaped(folder)}</title>
<style>${STYLE}</style>
<h1>Evaluation of ${escaped(folder)}</h1>
<p>Recordings and tables: ${report.captures.length}. ${falseAlarms(report)}</p>
${list('Files that were joined', joins)}
${plots(report)}
${list('Warnings', notes)}
${tables(report)}
</html>
`;
