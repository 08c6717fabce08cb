/**
 * Beside conn.log, Zeek writes the names that were asked for into dns.log, and the handshakes of TLS into ssl.log. They are read as far
 * as the connections have come, so that all go on in the order of time.
 */
import path from 'node:path';
import { ended, isEnded } from './ended.ts';
import { growing } from './growing.ts';
import { type LogLine, logLines } from './lines.ts';
import { headOf, type LogPlace, type LogPlaces, pieceAfter, placeOf } from './rotation.ts';
import { type Entry, enter, put, read, type Segment } from './segment.ts';
import { zeekFormat } from './zeek.ts';

/** Their places in the position, and what Zeek calls them. */
const BESIDE = [
  ['names', 'dns'],
  ['tls', 'ssl'],
] as const;

type Beside<Place> = {
  /** Reads what happened until then, as far as it is written; false where that is nothing new. */
  catchUp(untilUs: number): Promise<boolean>;
  /** Where the next segment goes on; what was read ahead belongs to this one. */
  leave(): Place;
};

type State = { place: LogPlace | undefined; placeAt: (end: number) => LogPlace | undefined };

/** All lines over all rotations; `quiet`: no more have been written yet. */
async function* linesOf(own: Segment, state: State): AsyncGenerator<LogLine | 'quiet', void, void> {
  while (!own.signal.aborted) {
    const { piece } = pieceAfter(own.log, state.place);
    if (piece === undefined) {
      yield 'quiet';
      continue;
    }
    enter(own, piece);
    const lines = logLines(piece.offset);
    if (isEnded(piece, own.source.follow)) {
      const head = headOf(piece.file);
      state.placeAt = (end) => placeOf(head, end);
      for await (const chunk of ended(piece).chunks()) yield* lines.push(chunk);
      yield* lines.rest();
      state.place = placeOf(head, own.end, true);
      state.placeAt = () => state.place;
      if (piece.isCurrent) return;
      continue;
    }
    // Whoever asks has waited already.
    const file = growing(piece, 0, own.signal);
    state.placeAt = (end) => file.place(end, false);
    for await (const chunk of file.chunks()) {
      if (chunk === 'quiet') yield chunk;
      else yield* lines.push(chunk);
    }
    if (!file.isEmptied()) yield* lines.rest();
    state.place = file.place(own.end, !file.isEmptied());
    state.placeAt = () => state.place;
  }
}

const beside = (
  segment: Segment,
  log: string,
  place: LogPlace | undefined,
): Beside<LogPlace | undefined> => {
  const own: Segment = { ...segment, log, format: zeekFormat(), end: place?.offset ?? 0 };
  const state: State = { place, placeAt: () => place };
  const lines = linesOf(own, state);
  /** The first one that happened later. */
  let ahead: Entry | undefined;
  return {
    catchUp: async (untilUs) => {
      for (let isNew = false; ; isNew = true) {
        if (ahead !== undefined) {
          if (ahead.lastUs > untilUs) return isNew;
          put(own, ahead);
        }
        const { value } = await lines.next();
        if (value === undefined || value === 'quiet') {
          ahead = undefined;
          return isNew;
        }
        ahead = read(own, value);
      }
    },
    leave: () => {
      if (ahead !== undefined) put(own, ahead);
      ahead = undefined;
      return state.placeAt(own.end);
    },
  };
};

export type Besides = Beside<Pick<LogPlaces, 'names' | 'tls'>>;

/**
 * The logs beside conn.log, whatever else stands in their names; other logs have none. `segment`: of the connections, with which they
 * share order and counts.
 */
export const besidesOf = (segment: Segment, places: LogPlaces | undefined): Besides => {
  const { kind, path: log } = segment.source;
  const [folder, file] = [path.dirname(log), path.basename(log)];
  const isConnections = kind === 'zeek' && /^conn(?![a-z])/.test(file);
  const logs = (isConnections ? BESIDE : []).map(([key, name]) => {
    const other = path.join(folder, file.replace('conn', name));
    return { key, ...beside(segment, other, places?.[key]) };
  });
  return {
    catchUp: async (untilUs) => {
      let isNew = false;
      for (const one of logs) isNew = (await one.catchUp(untilUs)) || isNew;
      return isNew;
    },
    leave: () => Object.fromEntries(logs.map(({ key, leave }) => [key, leave()])),
  };
};
