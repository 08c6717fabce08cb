/**
 * Caches, next to the compiled code, which addresses each actor sends to. The next start can then create the lanes before it has
 * loaded any module, so that each actor starts when its own thread is ready, and not when all are.
 */
import { createHash } from 'node:crypto';
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { makeFolder } from '#native/folders.ts';
import { folderOf } from './code-cache.ts';
import type { Member } from './member.ts';
import type { DeclaredSends, Sending } from './thread.ts';

export type KnownSendings = {
  /** Returns undefined if nothing is cached for exactly these actors. */
  readonly read: () => readonly Sending[] | undefined;
  readonly keep: (declared: DeclaredSends) => void;
};

const NONE: KnownSendings = { read: () => undefined, keep: () => {} };

type Kept = DeclaredSends & {
  /** A digest of the settings from which the sendings were computed. */
  readonly settings: string;
};

const digest = (of: unknown): string =>
  createHash('sha256').update(JSON.stringify(of)).digest('hex').slice(0, 32);

/**
 * The part of an actor's settings on which its sendings depend, so that another source, port or folder does not slow the start. The
 * absence of a setting can matter too. Settings that a schema has yet to transform count in full.
 */
const decisiveOf = ({ spec }: Member, names: readonly string[]): unknown => {
  const { config, rawConfig } = spec;
  if (rawConfig || typeof config !== 'object' || config === null) return [config, rawConfig];
  return Object.entries(config).map(([name, value]) =>
    names.includes(name) ? [name, value] : [name],
  );
};

/**
 * Sendings depend on the actors' code and settings. `build` identifies the code; if it is undefined, nothing is cached and the actors
 * are asked at each start. Each tree has one file, for its latest settings.
 */
export const knownSendings = (
  folder: string | undefined,
  build: string | undefined,
  members: readonly Member[],
): KnownSendings => {
  if (folder === undefined || build === undefined) return NONE;
  const tree = digest([build, members.map(({ place, spec }) => [place, spec.module])]);
  const settingsOf = ({ sendsBy }: DeclaredSends): string =>
    digest(members.map((member, k) => decisiveOf(member, sendsBy[k]!)));
  const file = join(folderOf(folder), `sendings-${tree}.json`);
  return {
    read: () => {
      try {
        const kept = JSON.parse(readFileSync(file, 'utf8')) as Kept;
        return kept.settings === settingsOf(kept) ? kept.sendings : undefined;
      } catch {
        return undefined; // not there yet
      }
    },
    keep: (declared) => {
      const kept: Kept = { ...declared, settings: settingsOf(declared) };
      const unfinished = `${file}.${process.pid}`;
      try {
        // The folder does not exist yet if the compile cache is off (NODE_DISABLE_COMPILE_CACHE).
        makeFolder(dirname(file));
        writeFileSync(unfinished, JSON.stringify(kept));
        renameSync(unfinished, file);
      } catch {
        // The file cannot be written, so the next start waits for all threads, as this one did.
      }
    },
  };
};
