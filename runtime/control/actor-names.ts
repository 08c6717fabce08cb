/**
 * Finds actors by the names that people use: a path, the end of one, or a branch of the tree. Pure.
 */
import { closest } from '../topology/nearest.ts';

/** The suffixes of a path: `a.b.c` gives `a.b.c`, `b.c` and `c`. */
const endsOf = (path: string): string[] => {
  const names = path.split('.');
  return names.map((_, k) => names.slice(k).join('.'));
};

/** The path of another node's child ends with the id of its start, which people leave out. */
export const spellingsOf = (path: string): readonly string[] => [path, path.replace(/@.*/, '')];

/** The ancestors of a path: `a.b.c` gives `a` and `a.b`. */
const branchesOf = (path: string): string[] => {
  const names = path.split('.');
  return names.slice(1).map((_, k) => names.slice(0, k + 1).join('.'));
};

/**
 * The error for a name that matches none of these paths. It suggests the name that was probably
 * meant, or lists the actors of a group where one actor is needed.
 */
export const noActor = (
  name: string,
  paths: readonly string[],
  also: 'branches' | 'actors alone',
): RangeError => {
  const isInGroup = (path: string): boolean => branchesOf(path).flatMap(endsOf).includes(name);
  const members = also === 'actors alone' ? paths.filter(isInGroup) : [];
  if (members.length > 0) {
    return new RangeError(`${name} is a group; name one of its actors: ${members.join(', ')}`);
  }
  const branches = also === 'branches' ? paths.flatMap(branchesOf) : [];
  const near = closest(name, [...new Set([...paths, ...branches].flatMap(endsOf))]);
  return new RangeError(`no actor ${name}${near === undefined ? '' : `; did you mean ${near}?`}`);
};

/** Whether a node has refused a call because it has no such actor. Only the name and the text of an error cross the socket. */
export const isNoActor = ({ message }: Error): boolean => message.startsWith('no actor ');
