/** How a table is laid out, by its first lines: what separates its cells, and which line names its columns. */

import { err, ok, type Result } from '#proto/result.ts';
import { textOfValue } from '#proto/text.ts';
import { cellsOf, LINE_BYTES_MAX } from './cells.ts';
import { type Columns, columnsOf, knownIn } from './columns.ts';

const SEPARATORS = [',', ';', '\t', '|'] as const;

export type Layout = {
  readonly columns: Columns;
  /** What separates the cells of a line; undefined where each line is a JSON object with these keys. */
  readonly separator: string | undefined;
  readonly keys: readonly string[];
  /** The header line, kept because some tables repeat it. */
  readonly header: string;
};

/** Titles, notes and empty lines that may stand above the header. */
export const LINES_ABOVE_MAX = 32;
/** A line with this many feature names is the header, even if other features are missing. */
const HEADER_NAMES_MIN = 20;

const isBlank = (line: string): boolean => /^[\s,;|"]*$/.test(line);

/** JSON lines: the first object's keys are the header of all. */
const objectOf = (line: string): { readonly [key: string]: unknown } | undefined => {
  try {
    const value: unknown = JSON.parse(line);
    return typeof value === 'object' && value !== null ? { ...value } : undefined;
  } catch {
    return undefined;
  }
};

const jsonLayout = (line: string): Result<Layout, string> => {
  const object = objectOf(line);
  if (object === undefined) return err('its first line is neither a CSV header nor a JSON object');
  const keys = Object.keys(object);
  const columns = columnsOf(keys);
  return columns.ok
    ? ok({ columns: columns.value, separator: undefined, keys, header: '' })
    : columns;
};

const best = (line: string) =>
  SEPARATORS.map((separator) => {
    const keys = cellsOf(line, separator);
    return { separator, keys, known: knownIn(keys), header: line };
  }).reduce((a, b) => (b.known > a.known ? b : a));

/** Returns undefined if the header may still follow. `isAll` means that there are no more lines. */
export const layoutOf = (
  lines: readonly string[],
  isAll: boolean,
): Result<Layout, string> | undefined => {
  const filled = lines.filter((line) => !isBlank(line));
  const first = filled[0]?.trimStart() ?? '';
  if (first.startsWith('[')) return err('it is one JSON array: write a line for each object');
  // The first object may be truncated.
  const objects = filled
    .slice(0, LINES_ABOVE_MAX)
    .filter((line) => line.trimStart().startsWith('{'));
  const ofObject = objects.map(jsonLayout).find((layout) => layout.ok);
  if (ofObject !== undefined) return ofObject;
  const mayCome = !isAll && filled.length < LINES_ABOVE_MAX;
  if (first.startsWith('{')) return mayCome ? undefined : jsonLayout(first);
  const candidates = filled.slice(0, LINES_ABOVE_MAX).map(best);
  const header = candidates.find(({ known }) => known >= HEADER_NAMES_MIN);
  if (header === undefined && mayCome) return undefined;
  const found = header ?? candidates.reduce((a, b) => (b.known > a.known ? b : a), best(first));
  const columns = columnsOf(found.keys);
  return columns.ok ? ok({ ...found, columns: columns.value }) : columns;
};

/** The cells of a line in header order, or no cells if the line cannot be parsed. */
export const cellsIn = (line: string, { separator, keys }: Layout): string[] => {
  if (line.length > LINE_BYTES_MAX) return [];
  if (separator !== undefined) return cellsOf(line, separator);
  const object = objectOf(line);
  return object === undefined ? [] : keys.map((key) => textOfValue(object[key] ?? ''));
};

/** Whether the line is blank or repeats the header. Such a line counts neither as a row nor as malformed. */
export const isNoRow = (line: string, layout: Layout): boolean =>
  line === layout.header || isBlank(line);
