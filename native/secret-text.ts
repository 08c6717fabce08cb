/** Reads the files that hold passwords, keys and the like. */

import { cannotBeRead } from '#proto/secret-file.ts';
import { textOf } from '#proto/text.ts';
import { readNamed } from './named-read.ts';

/** Throws an error that names the setting, and the file too unless its name may be the secret itself. */
export const readSecretText = (setting: string, file: string): string => {
  try {
    return textOf(readNamed(file));
  } catch (fault) {
    throw new Error(`${setting}: ${cannotBeRead(file, fault)}`);
  }
};
