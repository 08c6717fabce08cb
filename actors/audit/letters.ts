/** The files in the inbox. Each is delivered once, and kept until it is in the log. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Letter } from './inbox.ts';
import { newest } from './reading.ts';

/** More letters than this are never taken up together. */
const RECENT_MAX = 1000;

const EVERYTHING = { before: 0, who: '', action: '', target: '', outcome: '' };

export type Inbox = {
  readonly take: () => Promise<readonly Letter[]>;
  readonly discard: (names: readonly string[]) => Promise<void>;
};

export const openInbox = (folder: string, now: () => number): Inbox => {
  const taken = new Set<string>();
  /** Requests that stand in the log already: a crash has kept their letters from being thrown away. */
  let written: ReadonlySet<string> | undefined;
  const discard: Inbox['discard'] = async (names) => {
    const inbox = await import('./inbox.ts');
    for (const name of names) {
      inbox.discard(folder, name);
      taken.delete(name);
    }
  };
  return {
    discard,
    take: async () => {
      // Most nodes are never acted on from outside, and need none of what reads letters.
      if (!existsSync(join(folder, 'inbox'))) return [];
      const { lettersIn } = await import('./inbox.ts');
      const letters = lettersIn(folder, (name) => taken.has(name), now());
      if (letters.length === 0) return [];
      // Before the search, which in a long log takes until after the next look.
      for (const { name } of letters) taken.add(name);
      written ??= new Set(
        (await newest(folder, { ...EVERYTHING, via: 'command', limit: RECENT_MAX })).map(
          ({ request }) => request,
        ),
      );
      const old = letters.filter(({ deed }) => written!.has(deed.request));
      await discard(old.map(({ name }) => name));
      return letters.filter((letter) => !old.includes(letter));
    },
  };
};
