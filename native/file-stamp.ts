/** Tells cheaply whether a file has to be read again. */
import { statSync } from 'node:fs';
import { isShortage } from './shortage.ts';

/** Returns a value that changes whenever the file is replaced or modified, or the error code if `stat` fails. */
export const fileStamp = (file: string): string => {
  try {
    const { ino, ctimeNs, size } = statSync(file, { bigint: true });
    return `${ino} ${ctimeNs} ${size}`;
  } catch (fault) {
    return String((fault as NodeJS.ErrnoException).code);
  }
};

/**
 * Returns a function that calls `read` if `stampOf` has changed since `stamp`. A failure is passed to `say` once. The files are then
 * left alone until they change again, unless the failure was a shortage, which passes without any change.
 */
export const whenChanged = (
  stampOf: () => string,
  read: () => void,
  say: (fault: string) => void,
  stamp = '',
): (() => void) => {
  let known = { stamp, isDue: false };
  return () => {
    const now = stampOf();
    const isNew = now !== known.stamp;
    if (!isNew && !known.isDue) return;
    known = { stamp: now, isDue: false };
    try {
      read();
    } catch (fault) {
      known.isDue = isShortage(fault);
      if (isNew || !known.isDue) say((fault as Error).message);
    }
  };
};
