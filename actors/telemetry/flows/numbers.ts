/**
 * Numbers as programs and spreadsheets write them. Whether 1.234 is more than a thousand is not in the cell: all numbers
 * of a table are looked at, and one that can be read in one way only decides for the others.
 */
import { err, ok, type Result } from '#proto/result.ts';

/** What stands before the fraction. */
export type Decimal = '.' | ',';

export type NumberEvidence = { point: number; comma: number; openPoint: number; openComma: number };
export const noNumberEvidence = (): NumberEvidence => ({
  ...{ point: 0, comma: 0, openPoint: 0, openComma: 0 },
});

/** One to three digits, none of them a leading zero, and three behind: a fraction, or thousands. */
const OPEN = /^[-+]?[1-9]\d{0,2}[.,]\d{3}$/;

const count = (seen: NumberEvidence, mark: Decimal): void => {
  if (mark === '.') seen.point += 1;
  else seen.comma += 1;
};

export const seeNumber = (seen: NumberEvidence, text: string): void => {
  const [point, comma] = [text.lastIndexOf('.'), text.lastIndexOf(',')];
  if (point === -1 && comma === -1) return;
  const mark = point > comma ? '.' : ',';
  if (point !== -1 && comma !== -1) count(seen, mark);
  // A mark that comes twice separates thousands.
  else if (text.indexOf(mark) !== text.lastIndexOf(mark)) count(seen, mark === '.' ? ',' : '.');
  else if (!OPEN.test(text.trim())) count(seen, mark);
  else if (mark === '.') seen.openPoint += 1;
  else seen.openComma += 1;
};

export const isDecided = ({ point, comma }: NumberEvidence): boolean => point + comma > 0;

/** `damagedMax`: so many cells may contradict the others, and their rows are then left out. */
export const decimalOf = (seen: NumberEvidence, damagedMax = 0): Result<Decimal, string> => {
  if (seen.point > 0 && seen.comma > 0) {
    if (seen.point > damagedMax !== seen.comma > damagedMax)
      return ok(seen.point > damagedMax ? '.' : ',');
    return err('its numbers have both decimal points and decimal commas: write them in one way');
  }
  if (seen.comma > 0) return ok(',');
  if (seen.point === 0 && seen.openComma > 0) {
    return err('1,234 in it may be a fraction or thousands: write numbers with decimal points');
  }
  return ok('.');
};

const SPACES = /[\s\u00a0\u202f']/g;

/** The number, or NaN; groups of thousands and the minus sign of typesetters are understood. */
export const numberOf = (text: string, decimal: Decimal): number => {
  if (decimal === '.') {
    const value = Number(text);
    if (value !== 0 && !Number.isNaN(value)) return value;
    if (value === 0 && text.trim() !== '') return 0;
  }
  const bare = text.trim().replace(SPACES, '').replace('\u2212', '-');
  const group = decimal === '.' ? ',' : '.';
  const groups = new RegExp(`^[-+]?\\d{1,3}(\\${group}\\d{3})+(?!\\d)`);
  const whole = groups.test(bare) ? bare.replaceAll(group, '') : bare;
  if (whole === '' || whole.includes(group)) return Number.NaN;
  return Number(decimal === ',' ? whole.replace(',', '.') : whole);
};
