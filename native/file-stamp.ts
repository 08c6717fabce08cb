/** Tells cheaply whether a file has to be read again. */
import { statSync } from 'node:fs';

/** Returns a value that changes whenever the file is replaced or modified, or the error code if `stat` fails. */
export const fileStamp = (file: string): string => {
  try {
    const { ino, ctimeNs, size } = statSync(file, { bigint: true });
    return `${ino} ${ctimeNs} ${size}`;
  } catch (fault) {
    return String((fault as NodeJS.ErrnoException).code);
  }
};
