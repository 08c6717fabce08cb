/**
 * Finds actors by the names that people use: a path, the end of one, or a branch of the tree. Pure.
 */
import { closest } from '../topology/nearest.ts';

/** The suffixes of a path: `a.b.c` gives `a.b.c`, `b.c` and `c`. */
const endsOf = (path: string): string[] => {
  const names = path.split('.');
  return names.map((_, k) => names.slice(k).join('.'));
};

/** The ancestors of a path: `a.b.c` gives `a` and `a.b`. */
const branchesOf = (path: string): string[] => {
  const names = path.split('.');
  return names.slice(1).map((_, k) => names.slice(0, k + 1).join('.'));
};

/**
 * The error for a name that matches none of these paths. It suggests the name that was probably
 * meant.
 */
export const noActor = (
  name: string,
  paths: readonly string[],
  also: 'branches' | 'actors alone',
): RangeError => {
  const branches = also === 'branches' ? paths.flatMap(branchesOf) : [];
  const near = closest(name, [...new Set([...paths, ...branches].flatMap(endsOf))]);
  return new RangeError(`no actor ${name}${near === undefined ? '' : `; did you mean ${near}?`}`);
};
