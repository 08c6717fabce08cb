/** Tells cheaply whether a file has to be read again. */
import { statSync } from 'node:fs';

/** Another one whenever the file has been replaced or changed; the error code while it cannot be looked at. */
export const fileStamp = (file: string): string => {
  try {
    const { ino, ctimeNs, size } = statSync(file, { bigint: true });
    return `${ino} ${ctimeNs} ${size}`;
  } catch (fault) {
    return String((fault as NodeJS.ErrnoException).code);
  }
};
