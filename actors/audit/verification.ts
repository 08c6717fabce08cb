/** Verifies the internal consistency of a log: it takes the lines in order, and returns the first invalid one. */
import type { Crypto } from '#proto/crypto.ts';
import { plain } from '#proto/text.ts';
import { BEGINNING, hashOf, opened, type Sealed } from './entry.ts';

/** The target of an `audit.forget` entry: the range of deleted entries and the hash of the last one. */
const FORGOTTEN = /^1-(\d+) ([0-9a-f]{64})$/;

type Forgotten = { readonly seq: number; readonly hash: string };

const forgottenIn = ({ action, who, target }: Sealed): Forgotten | undefined => {
  const [, seq, hash = ''] = FORGOTTEN.exec(target) ?? [];
  const isOwn = action === 'audit.forget' && who === 'audit';
  return isOwn && seq !== undefined ? { seq: Number(seq), hash } : undefined;
};

export type Checked = {
  /** The number of consecutive valid entries from the start. */
  readonly count: number;
  readonly firstSeq: number;
  readonly lastSeq: number;
  /** Hash of the last line: the head of the log. */
  readonly head: string;
  /** The public keys that have signed, hex. */
  readonly keys: readonly string[];
  /** A sentence that names the invalid entry and its fault; '' if the log is intact. */
  readonly fault: string;
};

export type Check = {
  /** Returns false if the line is invalid. The lines after it then prove nothing. */
  readonly line: (text: string) => boolean;
  readonly result: () => Checked;
};

/**
 * `knows` tests whether a key may sign. `fits` is called for each valid entry, with the hash of its line. `namedSeq` is the number in the
 * name of the oldest file. It is not signed, so it only serves to name an invalid first line.
 */
export const checking = (
  crypto: Crypto,
  knows: (key: string) => boolean,
  fits: (seq: number, hash: string) => void,
  namedSeq = 1,
): Check => {
  const keys = new Set<string>();
  let [count, firstSeq, lastSeq, head, fault] = [0, 0, 0, BEGINNING, ''];
  let before = BEGINNING;
  let forgotten: Forgotten | undefined;
  const faultOf = (text: string): string => {
    const name = `entry ${count === 0 ? namedSeq : lastSeq + 1}`;
    const read = opened(text, crypto);
    if (!read.ok) return `${name} ${read.error}: it was altered`;
    const entry = read.value;
    if (!knows(entry.key)) return `${name} is signed by a key that is not known: ${entry.key}`;
    if (count === 0) {
      firstSeq = entry.seq;
      before = entry.previous;
    } else if (entry.seq <= lastSeq) {
      return `an entry with the number ${plain(String(entry.seq), 32)} was inserted behind entry ${lastSeq}`;
    } else if (entry.seq !== lastSeq + 1) {
      return `${name} is missing: entry ${plain(String(entry.seq), 32)} stands in its place`;
    } else if (entry.previous !== head) {
      return `entry ${lastSeq} is not the one that entry ${entry.seq} was written after`;
    }
    forgotten = forgottenIn(entry) ?? forgotten;
    keys.add(entry.key);
    count++;
    lastSeq = entry.seq;
    head = hashOf(text, crypto);
    fits(lastSeq, head);
    return '';
  };
  /** A log that does not begin with entry 1 must record that the earlier entries were deleted. */
  const beginning = (): string => {
    if (count === 0 || (firstSeq === 1 && before === BEGINNING)) return '';
    const last = firstSeq - 1;
    const isTold =
      forgotten !== undefined &&
      (last < forgotten.seq || (last === forgotten.seq && before === forgotten.hash));
    const missing = forgotten !== undefined && forgotten.seq < last ? forgotten.seq + 1 : 1;
    return isTold ? '' : `entry ${missing} is missing: the log begins with entry ${firstSeq}`;
  };
  return {
    line: (text) => {
      fault = faultOf(text);
      return fault === '';
    },
    result: () => {
      const found = { count, firstSeq, lastSeq, head, keys: [...keys] };
      return { ...found, fault: fault === '' ? beginning() : fault };
    },
  };
};
