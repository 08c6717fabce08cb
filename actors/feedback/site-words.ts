/** A suggested command must act on the same node as the one that printed it. */
import { quoted } from '#runtime/cli/shell-words.ts';

/** The topology file and its overrides, as shell arguments. */
export const siteWords = (file: string, sets: readonly string[]): string =>
  [quoted(file), ...sets.map((set) => `--set ${quoted(set)}`)].join(' ');
