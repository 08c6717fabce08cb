/**
 * Caches, next to the compiled code, which addresses each actor sends to. The next start can then create the lanes before it has
 * loaded any module, so that each actor starts when its own thread is ready, and not when all are.
 */
import { createHash } from 'node:crypto';
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { folderOf } from './code-cache.ts';
import type { Member } from './member.ts';
import type { Sending } from './thread.ts';

export type KnownSendings = {
  /** Undefined where nobody has kept any for just these actors. */
  readonly read: () => readonly Sending[] | undefined;
  readonly keep: (sendings: readonly Sending[]) => void;
};

const NONE: KnownSendings = { read: () => undefined, keep: () => {} };

type Kept = {
  /** The settings by which they were said. */
  readonly settings: string;
  readonly sendings: readonly Sending[];
};

const digest = (of: unknown): string =>
  createHash('sha256').update(JSON.stringify(of)).digest('hex').slice(0, 32);

/**
 * They follow from the code and the settings of the actors. `build` names the code; where it is undefined the actors
 * are asked at each start. A tree of actors has one file, for the settings that it had last.
 */
export const knownSendings = (
  folder: string | undefined,
  build: string | undefined,
  members: readonly Member[],
): KnownSendings => {
  if (folder === undefined || build === undefined) return NONE;
  const tree = digest([build, members.map(({ place, spec }) => [place, spec.module])]);
  const settings = digest(members.map(({ spec }) => [spec.config, spec.rawConfig]));
  const file = join(folderOf(folder), `sendings-${tree}.json`);
  return {
    read: () => {
      try {
        const kept = JSON.parse(readFileSync(file, 'utf8')) as Kept;
        return kept.settings === settings ? kept.sendings : undefined;
      } catch {
        return undefined; // not there yet
      }
    },
    keep: (sendings) => {
      const unfinished = `${file}.${process.pid}`;
      try {
        // Nobody has made it where Node keeps no compiled code (NODE_DISABLE_COMPILE_CACHE).
        mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
        writeFileSync(unfinished, JSON.stringify({ settings, sendings } satisfies Kept));
        renameSync(unfinished, file);
      } catch {
        // No room for it: the next start waits for all threads, as this one did.
      }
    },
  };
};
