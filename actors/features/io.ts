/** Saves the relations between hosts, so that after a restart monitors are not taken for scanners, nor cameras for floods. */
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { readWhole, writeWhole } from '#native/disk.ts';
import { isShortage } from '#native/shortage.ts';
import type { Io } from '#runtime/actor.ts';
import type { FeaturesConfig } from './config.ts';
import type { Commands, Self } from './core.ts';
import type { Relations } from './windows/relations.ts';

/** The file holds 32-bit words: this version, the first and the last second, and the tables. Gzip provides a checksum. */
const VERSION = 1;
const HEAD_WORDS = 3;
const UNPACKED_BYTES_MAX = 16 << 20;

const encoded = ({ firstSecond, lastSecond, words }: Relations): Uint8Array => {
  const all = new Uint32Array(HEAD_WORDS + words.length);
  all.set([VERSION, firstSecond, lastSecond]);
  all.set(words, HEAD_WORDS);
  return gzipSync(all, { level: 1 });
};

const decoded = (bytes: Uint8Array): Relations => {
  const unpacked = gunzipSync(bytes, { maxOutputLength: UNPACKED_BYTES_MAX });
  const all = new Uint32Array(new Uint8Array(unpacked).buffer);
  const [version, firstSecond = 0, lastSecond = 0] = all;
  if (version !== VERSION) throw new Error(`its version is ${version}, and not ${VERSION}`);
  return { firstSecond, lastSecond, words: all.subarray(HEAD_WORDS) };
};

export const io: Io<FeaturesConfig, Self, Commands> = (_config, port) => {
  const file = join(port.dataDir, 'relations');
  const warn = (text: string, cause: unknown): void =>
    port.log('warn', text, { file, reason: cause instanceof Error ? cause.message : `${cause}` });
  return {
    commands: {
      recall: () => {
        let relations: Relations | undefined;
        try {
          relations = decoded(readWhole(file));
        } catch (cause) {
          // The file may be sound, and what is learnt anew would replace it at the next save.
          if (isShortage(cause)) throw cause;
          if ((cause as NodeJS.ErrnoException).code !== 'ENOENT') {
            warn('the relations between hosts cannot be read and are learnt anew', cause);
          }
        }
        port.deliver({ kind: 'recalled', relations });
      },
      save: (relations) => {
        try {
          writeWhole(file, encoded(relations), 0o600);
        } catch (cause) {
          warn('the relations between hosts cannot be saved; a restart forgets the newest', cause);
        }
        port.deliver({ kind: 'saved' });
      },
    },
  };
};
