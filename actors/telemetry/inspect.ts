/** Looks at the beginning of each file of a source: is it what the source says it is, and when does it begin? */
import path from 'node:path';
import { isShortage } from '#native/shortage.ts';
import { err, ok, type Result } from '#proto/result.ts';
import { framing, newFrame } from './capture/framing.ts';
import { append } from './capture/queue.ts';
import type { SourceConfig } from './config.ts';
import { codeOf, firstBytes, longerHeads, type SourceFile, sourceFiles } from './files.ts';
import { headerFault } from './flows/header.ts';
import { foreignFault, isText } from './foreign.ts';
import { firstTimeOf } from './stray-times.ts';
import { PACKED } from './unpacking/ending.ts';

export type FileSource = Extract<SourceConfig, { kind: 'pcap' | 'flows' }>;
type Kind = FileSource['kind'];

/** A file whose first bytes match the kind of its source. A file that cannot be inspected in advance is accepted too. */
export type InputFile = SourceFile & {
  /** Capture time of its first packet; undefined where that is not known, or there is none. */
  readonly firstUs?: number | undefined;
  /** The file was inspected and has no packets. */
  readonly isEmpty?: boolean;
  /** For an empty file, the time of the first packet in the following files of its family. */
  readonly resumesUs?: number | undefined;
};

export type Usable = {
  readonly files: readonly InputFile[];
  /** Folder entries that cannot be used, each with the reason. */
  readonly skipped: readonly string[];
};

const captureFault = (head: Uint8Array): string | undefined => {
  const frames = framing();
  append(frames.queue, head.subarray(0, 4));
  if (frames.begins()) return undefined;
  const begin = Buffer.from(head.subarray(0, 4)).toString('hex');
  return (
    `is not a capture (it begins with ${begin}): give a pcap or pcapng file, ` +
    'plain or compressed with gzip, zstd or xz; editcap -F pcap converts other formats that Wireshark opens'
  );
};

const IS_CAPTURE = 'is a capture, not a table of flows: set kind of the source to pcap';
const IS_TABLE = 'is not a capture but a table of flows: set kind of the source to flows';
export const IS_TEXT =
  'is not a capture but text: give a pcap or pcapng file, which tcpdump writes by itself with -w';

/** Says what a file really is, if its first bytes show a known format other than `kind`. */
export const mistakenFor = (kind: Kind, head: Uint8Array): string | undefined => {
  const foreign = foreignFault(head);
  if (foreign !== undefined) return foreign;
  if (kind === 'flows') return captureFault(head) === undefined ? IS_CAPTURE : undefined;
  if (headerFault(head) === undefined) return IS_TABLE;
  return isText(head) ? IS_TEXT : undefined;
};

/** Explains why a file with these first bytes cannot be read at all. */
export const faultOf = (kind: Kind, head: Uint8Array): string | undefined => {
  if (head.length === 0) return 'is empty: it holds no record';
  const fault = kind === 'pcap' ? captureFault(head) : headerFault(head);
  return fault === undefined ? undefined : (mistakenFor(kind, head) ?? fault);
};

const firstPacketUs = (head: Uint8Array): number | undefined => {
  const frames = framing();
  const frame = newFrame();
  append(frames.queue, head);
  const timesUs: number[] = [];
  while (timesUs.length < 3 && frames.take(frame) === 'frame') timesUs.push(frame.timeUs);
  const [us, nextUs = Number.NaN, thirdUs = Number.NaN] = timesUs;
  return us === undefined ? undefined : firstTimeOf(us, nextUs, thirdUs);
};

/** In pcapng, megabytes of TLS secrets or resolved names may precede the first packet. */
const latePacketUs = (file: SourceFile): number | undefined =>
  longerHeads(file)
    .map(firstPacketUs)
    .find((us) => us !== undefined);

/** Inspects a file. An error says why it cannot be read as `kind`, and is worded to follow the file's path. */
export const look = (kind: Kind, file: SourceFile): Result<InputFile, string> => {
  try {
    const head = firstBytes(file);
    if (head === undefined) return ok(file);
    const fault = faultOf(kind, head);
    if (fault !== undefined) return err(fault);
    if (kind === 'flows') return ok(file);
    const firstUs = firstPacketUs(head) ?? latePacketUs(file);
    return ok({ ...file, firstUs, isEmpty: firstUs === undefined });
  } catch (error) {
    // A file that is left out stays so for the whole run, and this one may be sound.
    if (isShortage(error)) throw error;
    const code = codeOf(error);
    return err(`cannot be read (${code === 'EACCES' ? 'this user may not read it' : code})`);
  }
};

/** Sets `resumesUs`. An empty file has no timestamp, and must not join two recordings that are years apart. */
const withResumptions = (files: readonly InputFile[]): readonly InputFile[] => {
  const nextUs = new Map<string, number | undefined>();
  return files
    .toReversed()
    .map((file) => {
      const family = familyOf(file.name);
      if (file.isEmpty === true) return { ...file, resumesUs: nextUs.get(family) };
      nextUs.set(family, file.firstUs);
      return file;
    })
    .reverse();
};

/** Moves the files of a rotation behind its first one. Captures of another link from the same period would otherwise split it. */
const withRotationsTogether = (files: readonly InputFile[]): readonly InputFile[] => {
  const rotations = new Set(files.filter(isOfRotation).map(({ name }) => familyOf(name)));
  const groups = Map.groupBy(files, ({ name }, index) =>
    rotations.has(familyOf(name)) ? familyOf(name) : index,
  );
  return [...groups.values()].flat();
};

/**
 * Sorts captures by the time of their first packet, because a ring buffer can start at any file name. A file without a time, such as
 * the still empty newest file of a ring, stays after its predecessor. Tables stay sorted by name.
 */
export const inOrder = (kind: Kind, files: readonly InputFile[]): readonly InputFile[] => {
  if (kind === 'flows') return files;
  let us = 0;
  const timed = files.map((file) => {
    us = file.firstUs ?? us;
    return { file, us };
  });
  const byTime = timed.toSorted((one, other) => one.us - other.us).map(({ file }) => file);
  return withResumptions(withRotationsTogether(byTime));
};

/** The files to read, or one sentence that names the path, what is wrong and what to do. */
export const usableFiles = (source: {
  readonly kind: Kind;
  readonly path: string;
}): Result<Usable, string> => {
  const found = sourceFiles(source.path);
  if (!found.ok) return found;
  const files: InputFile[] = [];
  const skipped: string[] = [];
  for (const file of found.value.files) {
    const looked = look(source.kind, file);
    if (looked.ok) files.push(looked.value);
    else skipped.push(`${file.path} ${looked.error}`);
  }
  skipped.push(
    ...found.value.faults,
    ...found.value.folders.map((folder) => `${folder} is a folder: give it as the source itself`),
  );
  if (files.length > 0) return ok({ files: inOrder(source.kind, files), skipped });
  const [first = ''] = skipped;
  if (skipped.length === 1) return err(first);
  return err(`no file in ${path.resolve(source.path)} can be read, the first one: ${first}`);
};

const REORDER_US = 1e6;

/** The words that strftime writes into the file names of tcpdump -G. */
const DATE_WORDS =
  /(?<![a-z])(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec|mon|tue|wed|thu|fri|sat|sun|am|pm)(?![a-z])/g;

/** Strips numbers, dates and the compression suffix from a name: x.pcap, x.pcap11 and x_0002.pcap.gz are one family. */
export const familyOf = (name: string): string =>
  name.toLowerCase().replace(PACKED, '').replace(DATE_WORDS, '').replace(/\P{L}/gu, '');

const HOUR_US = 3_600e6;
/** A gap up to this long is always allowed between two files of a recording. */
const PAUSE_MAX_US = 600e6;
/** The longest gap within any recording. It covers an office that is idle over a long weekend. */
const SILENCE_MAX_US = 96 * HOUR_US;

/** A number after the extension (tcpdump -C, logrotate), or a date or time of at least six digits (tcpdump -G, dumpcap). */
const STAMP = /cap(?:ng)?[._-]?\d+$|\d(?:[-_.:]?\d){5}/;

const isStamped = ({ name }: InputFile): boolean =>
  STAMP.test(name.toLowerCase().replace(PACKED, ''));

/** Whether the name looks like that of an automatically rotated file. People number their captures too, but in other ways. */
const isOfRotation = (file: InputFile): boolean =>
  isStamped(file) || file.name.toLowerCase().search(DATE_WORDS) !== -1;

/** The hour in a name such as trace-%H.pcap or trace-%H%M.pcap. */
const hourOf = ({ name }: InputFile): number =>
  Number(/(?<!\d)([01]\d|2[0-3])(?:[-_.:]?[0-5]\d)?\.\D*$/.exec(name)?.[1]);

/** The longest silence between two files that are one recording. */
const silenceMaxUs = (file: InputFile, next: InputFile, lastUs: number): number => {
  if (isOfRotation(file) || isOfRotation(next)) return SILENCE_MAX_US;
  const hours = (hourOf(next) - hourOf(file) + 24) % 24;
  const namedUs = Number.isNaN(hours) ? 0 : (hours + 1) * HOUR_US;
  const lastedUs = lastUs - (file.firstUs ?? lastUs);
  return Math.min(SILENCE_MAX_US, Math.max(PAUSE_MAX_US, namedUs, lastedUs));
};

/**
 * Whether `next` continues `file`, which ended at `lastUs`. Files whose names differ only in numbers are parts of one recording,
 * unless time goes backwards between them or the gap between them is too long.
 */
export const goesOn = (file: InputFile, next: InputFile | undefined, lastUs: number): boolean => {
  if (next === undefined || next.isPipe || familyOf(file.name) !== familyOf(next.name)) {
    return false;
  }
  // The file after an empty file has already been compared with the file before it.
  if (file.isEmpty === true && lastUs === 0) return true;
  const nextUs = next.firstUs ?? next.resumesUs;
  // The start time of tables and xz files is unknown until they are read, so their names must give the order.
  if (nextUs === undefined) return next.isEmpty === true || isStamped(file) || isStamped(next);
  return nextUs >= lastUs - REORDER_US && nextUs - lastUs <= silenceMaxUs(file, next, lastUs);
};

/** Whether `next` is named like a part of the same recording, but begins before `file` has ended at `lastUs`. */
export const overlaps = (file: InputFile, next: InputFile, lastUs: number): boolean =>
  familyOf(file.name) === familyOf(next.name) && (next.firstUs ?? lastUs) < lastUs - REORDER_US;
