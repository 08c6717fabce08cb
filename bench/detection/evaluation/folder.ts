/** Finds the captures and flow tables in a folder tree, and says why other files are skipped. */
import { realpathSync } from 'node:fs';
import path from 'node:path';
import { type Listing, type SourceFile, sourceFiles } from '#actors/telemetry/files.ts';
import {
  type FileSource,
  familyOf,
  type InputFile,
  IS_TEXT,
  inOrder,
  look,
} from '#actors/telemetry/inspect.ts';
import { err, ok, type Result } from '#proto/result.ts';

type Kind = FileSource['kind'];

/** Files of one folder that may be pieces of one recording, in their order. */
export type Queue = {
  readonly kind: Kind;
  /** Their folder, relative to the folder being evaluated. */
  readonly within: string;
  readonly files: readonly InputFile[];
};

/** Warns the user about a file that is skipped, or read despite a problem. */
export type Say = (text: string) => void;

const DEPTH_MAX = 8;
const TABLE_NAME = /\.(?:csv|tsv|txt|jsonl?|ndjson)(?:\.\w+)?$/i;
const CAPTURE_NAME = /\.p?cap/i;

type Sorted = { readonly kind: Kind; readonly file: InputFile };

/**
 * Tells captures from tables by content. Pipes and xz files cannot be inspected and pass as both,
 * so their name decides.
 */
const sorted = (file: SourceFile): Result<Sorted, string> => {
  const [capture, table] = [look('pcap', file), look('flows', file)];
  if (table.ok && (!capture.ok || TABLE_NAME.test(file.name))) {
    return ok({ kind: 'flows', file: table.value });
  }
  if (capture.ok) return ok({ kind: 'pcap', file: capture.value });
  const isMeantAsTable = capture.error === IS_TEXT && !CAPTURE_NAME.test(file.name);
  return err(`${file.path} ${isMeantAsTable && !table.ok ? table.error : capture.error}`);
};

/**
 * Each family of file names gets its own queue, so that an unrelated capture from the same hour
 * does not split a recording.
 */
const queuesOf = (found: readonly Sorted[], within: string): Queue[] => {
  const families = Map.groupBy(found, ({ kind, file: { name } }) => {
    const named = name.includes('__') ? name.split('__')[0] : '';
    return `${kind}/${named}/${familyOf(name)}`;
  });
  return [...families.values()].map((family) => {
    const { kind } = family[0]!;
    const files = family.map(({ file }) => file);
    return { kind, within, files: inOrder(kind, files) };
  });
};

type Walk = { readonly queues: Queue[]; readonly leftOut: string[]; readonly seen: Set<string> };

const visit = (walk: Walk, listing: Listing, within: readonly string[]): void => {
  const found: Sorted[] = [];
  for (const file of listing.files) {
    // A stray pipe in a subfolder may never get a writer, so reading it could hang.
    const one = file.isPipe && within.length > 0 ? err(`${file.path} is a pipe`) : sorted(file);
    if (one.ok) found.push(one.value);
    else walk.leftOut.push(one.error);
  }
  for (const queue of queuesOf(found, within.join('/'))) walk.queues.push(queue);
  for (const fault of listing.faults) walk.leftOut.push(fault);
  for (const folder of listing.folders) {
    const inner = listingBelow(walk, folder, within.length);
    if (inner.ok) visit(walk, inner.value, [...within, path.basename(folder)]);
    else walk.leftOut.push(inner.error);
  }
};

const listingBelow = ({ seen }: Walk, folder: string, depth: number): Result<Listing, string> => {
  if (depth >= DEPTH_MAX) return err(`${folder} lies more than ${DEPTH_MAX} folders deep`);
  const listing = sourceFiles(folder);
  if (!listing.ok) return listing;
  const real = realpathSync(folder);
  if (seen.has(real)) return err(`${folder} is a folder that is judged under another name`);
  seen.add(real);
  return listing;
};

/** Throws where there is nothing to judge. */
export const queuesIn = (folder: string, say: Say): readonly Queue[] => {
  const listing = sourceFiles(folder);
  if (!listing.ok) throw new Error(listing.error);
  const seen = new Set(listing.value.folders.length > 0 ? [realpathSync(folder)] : []);
  const walk: Walk = { queues: [], leftOut: [], seen };
  visit(walk, listing.value, []);
  for (const text of walk.leftOut) say(`left out: ${text}`);
  if (walk.queues.length > 0) return walk.queues;
  throw new Error('there is no capture and no table of flows to judge');
};
