/** The version of this package. */
import { readFileSync } from 'node:fs';

/** Reads the version from package.json. */
export const packageVersion = (): string => {
  const file = new URL('../package.json', import.meta.url);
  return (JSON.parse(readFileSync(file, 'utf8')) as { readonly version: string }).version;
};
