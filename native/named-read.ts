import { readFileSync } from 'node:fs';

/**
 * Adds the path to an error that lacks it, as Node's does once the file has opened. That includes EISDIR, for the folder that Docker
 * makes in place of a missing file that it is to mount.
 */
export const withPath = (fault: unknown, file: string): unknown =>
  fault instanceof Error && !('path' in fault)
    ? Object.assign(fault, { message: `${fault.message} '${file}'`, path: file })
    : fault;

/** Like `readFileSync`, but every error names the file. */
export const readNamed = (file: string): Buffer => {
  try {
    return readFileSync(file);
  } catch (fault) {
    throw withPath(fault, file);
  }
};
