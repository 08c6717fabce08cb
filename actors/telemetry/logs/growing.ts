/** The bytes of a log that another program writes, until it has been rotated. */
import {
  closeSync,
  existsSync,
  fstatSync,
  openSync,
  readSync,
  type Stats,
  statSync,
} from 'node:fs';
import { pause } from '#native/pause.ts';
import { isPlaceIn, type LogPlace, type Piece, placeOf } from './rotation.ts';
import { watchCurrent } from './series.ts';

const CHUNK_BYTES = 1 << 18;
const HEAD_BYTES = 1 << 10;

export type Growing = {
  /** Yields `quiet` when a poll finds no new data. Ends when the log is rotated or the reading is closed. */
  chunks(): AsyncGenerator<Uint8Array | 'quiet', void, void>;
  /** Returns undefined while the file is empty, because an empty file cannot be identified. */
  place(offset: number, isDone: boolean): LogPlace | undefined;
  /** Whether the log does not exist, while its program may still write to this renamed file. */
  isMissing(): boolean;
  /** Whether the file was truncated. A rotated copy may hold the unread part. */
  isEmptied(): boolean;
  /** Whether the file has no name any more. A longer copy may have replaced it. */
  isUnlinked(): boolean;
  /**
   * Whether the log was found empty and has changed since, so that nothing was read. It had no first bytes that would show a
   * truncation, and may have been filled and copied meanwhile.
   */
  isOutdated(): boolean;
};

const readAt = (descriptor: number, at: number, bytes: number): Uint8Array => {
  const buffer = Buffer.allocUnsafe(bytes);
  return buffer.subarray(0, readSync(descriptor, buffer, 0, bytes, at));
};

/** Whether another file has taken the place of this one. A new one without content is not in use yet. */
const isReplaced = (descriptor: number, log: string): boolean => {
  const [own, now] = [fstatSync(descriptor), statSync(log, { throwIfNoEntry: false })];
  return now !== undefined && now.size > 0 && (now.ino !== own.ino || now.dev !== own.dev);
};

/** Whether the open file has changed since it was found, and is still the log. A renamed one is only found through its descriptor. */
const isChangedInPlace = (own: Stats, { file }: Piece): boolean =>
  (own.size !== file.bytes || Math.floor(own.mtimeMs) !== file.modifiedMs) &&
  statSync(file.path, { throwIfNoEntry: false })?.ino === own.ino;

export const growing = (
  log: string,
  piece: Piece,
  everyMs: number,
  signal: AbortSignal,
): Growing => {
  const { file, offset } = piece;
  const current = watchCurrent(log, file.path);
  let head: Uint8Array = new Uint8Array(0);
  let isEmptied = false;
  let isOutdated = false;
  let isUnlinked = false;
  let { modifiedMs } = file;
  async function* follow(descriptor: number): AsyncGenerator<Uint8Array | 'quiet', void, void> {
    let at = offset;
    while (!signal.aborted) {
      const isLast = isReplaced(descriptor, current());
      const beginning = readAt(descriptor, 0, HEAD_BYTES);
      const stat = fstatSync(descriptor);
      isEmptied = stat.size < at || !isPlaceIn(placeOf(head, 0), beginning);
      isOutdated = file.bytes === 0 && at === 0 && isChangedInPlace(stat, piece);
      if (isEmptied || isOutdated) return;
      head = beginning;
      isUnlinked = stat.nlink === 0;
      modifiedMs = stat.mtimeMs;
      const chunk = readAt(descriptor, at, CHUNK_BYTES);
      at += chunk.length;
      if (chunk.length > 0) {
        yield chunk;
        continue;
      }
      if (isLast) return;
      yield 'quiet';
      await pause(everyMs, signal);
    }
  }
  return {
    chunks: async function* () {
      const descriptor = openSync(file.path, 'r');
      try {
        yield* follow(descriptor);
      } finally {
        closeSync(descriptor);
      }
    },
    place: (end, isDone) =>
      head.length === 0 ? undefined : placeOf(head, end, isDone, modifiedMs),
    isMissing: () => !piece.isCurrent && !existsSync(current()),
    isEmptied: () => isEmptied,
    isUnlinked: () => isUnlinked,
    isOutdated: () => isOutdated,
  };
};
