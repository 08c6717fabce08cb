/**
 * Some logs are never renamed, but go on under a new name: Suricata and syslog daemons can put the date into it, and the kubelet
 * counts a container's restarts. A `*` in the name of a log stands for that part.
 */
import { existsSync, readdirSync, statSync } from 'node:fs';
import path from 'node:path';
import { byName } from '../files.ts';
import { PACKED } from '../unpacking/ending.ts';

/** A date that begins with its year, and may go on with a time. Such dates sort as text. */
export const DATE = /(?<!\d)20\d\d(?:[-_.:T]?\d\d){2,5}(?!\d)/;
/** What rotation and compression add to a name. */
const SUFFIX = String.raw`(?:[.-]\d[\d-]*)?(?:${PACKED.source})?`;
/** Elsewhere small numbers tell threads or interfaces apart, whose files are written at the same time. */
const OF_KUBELET = '*.log';

export const isSeries = (log: string): boolean => path.basename(log).includes('*');

export type Period = {
  /** The file that was written in this period. It may have been renamed or compressed since. */
  readonly file: string;
  /** The names of all files of the period that exist. */
  readonly names: readonly string[];
};

/** The periods of a series, newest first. */
export const periodsOf = (series: string): readonly Period[] => {
  const [folder, name] = [path.dirname(series), path.basename(series)];
  if (!existsSync(folder)) return [];
  const number = name === OF_KUBELET ? String.raw`\d+` : String.raw`\d{10}`;
  const own = name.split('*').map(RegExp.escape).join(`(?:${DATE.source}|${number})`);
  const pattern = new RegExp(`^(${own})${SUFFIX}$`);
  const matching = readdirSync(folder).filter((one) => pattern.test(one));
  return [...Map.groupBy(matching, (one) => one.replace(pattern, '$1'))]
    .sort(([one], [other]) => byName(other, one))
    .map(([written, names]) => ({ file: path.join(folder, written), names }));
};

/** The file that the log's program writes now. */
export const currentOf = (log: string): string =>
  (isSeries(log) ? periodsOf(log)[0]?.file : undefined) ?? log;

/** A log is polled many times a second, and its folder may have thousands of files. */
export const LISTING_MS = 1_000;

/** Calls `list` at most once in `LISTING_MS`, and repeats its result in between. */
export const throttled = <T>(list: () => T): (() => T) => {
  let last: { readonly result: T; readonly atMs: number } | undefined;
  return () => {
    const atMs = performance.now();
    if (last === undefined || atMs - last.atMs >= LISTING_MS) last = { result: list(), atMs };
    return last.result;
  };
};

/** Like `currentOf`, but it passes over empty files, back to the period of the file `open`. */
const inUseOf = (log: string, open: string): string => {
  const files = isSeries(log) ? periodsOf(log).map(({ file }) => file) : [];
  const since = files.filter((file) => open.startsWith(file) || byName(file, open) > 0);
  return since.find((file) => statSync(file, { throwIfNoEntry: false })?.size) ?? files[0] ?? log;
};

/** Tells the reader of `open` which file is in use. The result may be a second old. */
export const watchCurrent = (log: string, open: string): (() => string) =>
  throttled(() => inUseOf(log, open));

/** Explains why the `*` in this path cannot work, if so. */
export const seriesFault = (log: string, follow: boolean): string | undefined => {
  const folder = path.dirname(log);
  if (folder.includes('*') && !existsSync(folder))
    return `${log}: only the name of the file may have a *`;
  if (!isSeries(log)) return undefined;
  if (PACKED.test(log))
    return `${log}: give the name without ${path.extname(log)}, as it is while the log is written`;
  if (follow) return undefined;
  return `${log}: a name with * needs \`follow: true\`. To read old logs once, join them into one file`;
};
