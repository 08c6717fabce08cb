/** What the system remembers of its events: bounded lists of notices and dead letters, and the newest facts. */
import { cut } from '../control/bounded.ts';
import type { DeadLetter, Notice } from '../events.ts';

const NOTICES_MAX = 100;
const LETTERS_MAX = 200;
/** Characters of a notice. All notices together must fit into one answer of the control socket, which has 16 MiB. */
const TEXT_MAX = 65_536;

export type Facts = { readonly [path: string]: { readonly [name: string]: string } };

export type SystemRecord = {
  fact(path: string, name: string, value: string): void;
  /** The actor at this path has left the tree. */
  forget(path: string): void;
  notice(notice: Notice): void;
  /** Adds the dead letter to the list of the newest. */
  letter(letter: DeadLetter): void;
  facts(): Facts;
  notices(): readonly Notice[];
  /** Oldest first, at most 200. */
  letters(): readonly DeadLetter[];
};

export const openRecord = (): SystemRecord => {
  const facts: Record<string, Record<string, string>> = {};
  const notices: Notice[] = [];
  const newest: DeadLetter[] = [];
  return {
    fact: (path, name, value) => {
      facts[path] = { ...facts[path], [name]: value };
    },
    forget: (path) => void delete facts[path],
    notice: (notice) => {
      notices.push({ ...notice, text: cut(notice.text, TEXT_MAX) });
      if (notices.length > NOTICES_MAX) notices.shift();
    },
    letter: (letter) => {
      newest.push(letter);
      if (newest.length > LETTERS_MAX) newest.shift();
    },
    facts: () => ({ ...facts }),
    notices: () => [...notices],
    letters: () => [...newest],
  };
};
