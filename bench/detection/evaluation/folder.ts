/** What a folder and the folders in it have to be judged, with a word on everything else in them. */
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
  /** The path of their folder within the one that was given. */
  readonly within: string;
  readonly files: readonly InputFile[];
};

/** Tells what a user should know of a file that is left out, or read all the same. */
export type Say = (text: string) => void;

const DEPTH_MAX = 8;
const TABLE_NAME = /\.(?:csv|tsv|txt|jsonl?|ndjson)(?:\.\w+)?$/i;
const CAPTURE_NAME = /\.p?cap/i;

type Sorted = { readonly kind: Kind; readonly file: InputFile };

/** The content decides. Of a pipe or of xz, which cannot be looked at and pass as both, the name does. */
const sorted = (file: SourceFile): Result<Sorted, string> => {
  const [capture, table] = [look('pcap', file), look('flows', file)];
  if (table.ok && (!capture.ok || TABLE_NAME.test(file.name))) {
    return ok({ kind: 'flows', file: table.value });
  }
  if (capture.ok) return ok({ kind: 'pcap', file: capture.value });
  const isMeantAsTable = capture.error === IS_TEXT && !CAPTURE_NAME.test(file.name);
  return err(`${file.path} ${isMeantAsTable && !table.ok ? table.error : capture.error}`);
};

/** Each family has a queue of its own, so that another capture of the same hour does not cut a recording in two. */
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
    // Nobody may ever write into a pipe that lies about in a subfolder.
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
