/**
 * Parses numbers as programs and spreadsheets write them. A single cell does not show whether 1.234 is more than a thousand, so the
 * table's numbers are surveyed, and the unambiguous ones decide for the rest.
 */
import { err, ok, type Result } from '#proto/result.ts';

/** The decimal separator. */
export type Decimal = '.' | ',';

export type NumberEvidence = { point: number; comma: number; openPoint: number; openComma: number };
export const noNumberEvidence = (): NumberEvidence => ({
  ...{ point: 0, comma: 0, openPoint: 0, openComma: 0 },
});

/** An ambiguous number: one to three digits without a leading zero, then three that may be a fraction or a thousands group. */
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

/** Up to `damagedMax` cells may contradict the others. Their rows are then skipped. */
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

/** Parses a number, or returns NaN. Thousands separators and the Unicode minus sign are accepted. */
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
