/**
 * Extracts the server name (SNI) of a TLS connection (RFC 6066, 3). Systems cache DNS answers for hours and browsers resolve names
 * over TLS, so a capture often has no query for it.
 */
import { QUESTION } from '#proto/flow-batch.ts';
import { isCheapName } from './cheap-names.ts';
import { kindOfName } from './domain-kinds.ts';
import { lettersAt } from './letters.ts';
import { isSharedEnding } from './question.ts';

/** The name follows the list length, the name type and the name length. */
const NAME_AT = 5;
const NAME_BYTES_MAX = 255;

/** Bits of QUESTION; 0 for nearly all names. */
export const kindOfServerName = (name: string): number => {
  const labels = name.slice(0, NAME_BYTES_MAX).toLowerCase().split('.');
  const [own = '', ending = ''] = labels.slice(-2);
  if (ending === '') return 0;
  const isShared = labels.length > 2 && isSharedEnding(own);
  const domain = labels.slice(isShared ? -3 : -2);
  const cheap = isCheapName(domain[0] ?? '', ending) ? QUESTION.cheap : 0;
  return kindOfName(domain.join('.')) | cheap;
};

/** Like `kindOfServerName`, for the SNI extension whose value is at `at`. */
export const kindOfServer = (view: DataView, at: number, end: number): number =>
  kindOfServerName(lettersAt(view, at + NAME_AT, end, NAME_BYTES_MAX));
