/** Saves the habits of hosts, so that a restart does not lose a day of history. */
import { join } from 'node:path';
import { deserialize, serialize } from 'node:v8';
import { crypto } from '#native/crypto.ts';
import { readWhole, writeWhole } from '#native/disk.ts';
import { isShortage } from '#native/shortage.ts';
import type { Io } from '#runtime/actor.ts';
import type { MathConfig } from './config.ts';
import type { Commands, Self } from './core.ts';
import type { Habits } from './habits/habits.ts';

/** Increase this when earlier builds cannot read the habits. `upgraded` migrates older files, and newer ones are ignored. */
const VERSION = 2;

type Saved = { readonly version: number; readonly settings: string; readonly habits: Habits };

const said = (cause: unknown): string => (cause instanceof Error ? cause.message : String(cause));

/**
 * V8 reads most damaged bytes without complaint, and habits of a wrong shape would crash the engine after every start. So this mark
 * and a checksum follow them, where V8 does not look. A file without the mark is taken as it is.
 */
const MARK = Buffer.from('SHA-256 of the habits:');
const SUM_BYTES = 32;

const withChecksum = (bytes: Uint8Array): Uint8Array =>
  Buffer.concat([bytes, MARK, crypto.sha256(bytes)]);

const isDamaged = (bytes: Buffer): boolean => {
  const end = bytes.length - SUM_BYTES - MARK.length;
  if (end < 0 || !MARK.equals(bytes.subarray(end, -SUM_BYTES))) return false;
  return !bytes.subarray(-SUM_BYTES).equals(crypto.sha256(bytes.subarray(0, end)));
};

/** The saved tables have their capacities built in. What they hold is valid under any value of the other settings. */
const capacitiesIn = (settings = '{}'): string =>
  JSON.stringify(JSON.parse(settings), ['habitHostsMax', 'habitPairsMax']);

/** Returns undefined if there is no file. If it was saved with a newer version or other capacities, `reset` is also told why. */
const read = (
  file: string,
  settings: string,
  reset: (why: string, fields: Record<string, string>) => void,
): Habits | undefined => {
  let bytes: Buffer;
  try {
    bytes = readWhole(file);
  } catch (cause) {
    if (cause instanceof Error && 'code' in cause && cause.code === 'ENOENT') return undefined;
    throw cause;
  }
  if (isDamaged(bytes)) throw new Error(`${file} does not match its checksum`);
  const saved = deserialize(bytes) as Partial<Saved> | undefined;
  if (saved?.version === undefined || saved.version > VERSION) {
    reset('another release has saved them', { file });
  } else if (capacitiesIn(saved.settings) !== capacitiesIn(settings)) {
    reset('the settings of math have changed', { before: saved.settings ?? '', now: settings });
  } else return saved.habits;
  return undefined;
};

export const io: Io<MathConfig, Self, Commands> = (config, port) => {
  const file = join(port.dataDir, 'habits');
  // Earlier releases compare this whole text, so it keeps their form.
  const settings = JSON.stringify({ ...config, forest: undefined });
  return {
    commands: {
      recall: () => {
        let habits: Habits | undefined;
        try {
          habits = read(file, settings, (why, fields) =>
            port.log('warn', `the habits of hosts are learnt anew, because ${why}`, fields),
          );
        } catch (cause) {
          // The file may be sound, and what is learnt anew would replace it at the next save.
          if (isShortage(cause)) throw cause;
          port.log('warn', 'the habits of hosts cannot be read and are learnt anew', {
            reason: said(cause),
          });
        }
        port.deliver({ kind: 'recalled', habits });
      },
      save: ({ habits }) => {
        try {
          writeWhole(
            file,
            withChecksum(serialize({ version: VERSION, settings, habits } satisfies Saved)),
            0o600,
          );
        } catch (cause) {
          port.log('warn', 'the habits of hosts cannot be saved; a restart forgets the newest', {
            reason: said(cause),
          });
        }
        port.deliver({ kind: 'saved' });
      },
    },
  };
};
