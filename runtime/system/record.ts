/** What the system remembers of its events: bounded lists of notices and dead letters, and the newest facts. */
import { cut } from '../control/bounded.ts';
import type { DeadLetter, Notice } from '../events.ts';

const NOTICES_MAX = 100;
const LETTERS_MAX = 200;
/** The number of facts of one actor. The first names stay, because a fact such as an address is reported only once. */
const FACTS_MAX = 1024;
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

export const openRecord = (warn: (path: string, text: string) => void): SystemRecord => {
  const facts: Record<string, Record<string, string>> = {};
  const warned = new Set<string>();
  const notices: Notice[] = [];
  const newest: DeadLetter[] = [];
  return {
    fact: (path, name, value) => {
      const known = facts[path] ?? {};
      if (Object.hasOwn(known, name) || Object.keys(known).length < FACTS_MAX) {
        facts[path] = { ...known, [name]: value };
      } else if (!warned.has(path)) {
        warned.add(path);
        warn(path, `it has ${FACTS_MAX} facts, so facts with new names are not kept`);
      }
    },
    forget: (path) => {
      delete facts[path];
      warned.delete(path);
    },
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
