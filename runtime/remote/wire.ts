/**
 * What two nodes say to each other. A frame holds many items, each a message or what became of one. Messages travel in the
 * layout of the release that their receiver runs: optional fields that only one side knows are left out, and what does not
 * fit is refused before anything is sent.
 */

import { crypto } from '#native/crypto.ts';
import { TEXT_BYTES_MAX } from '#native/lanes/codecs.ts';
import {
  type Declaration,
  type Declared,
  type Field,
  type Fields,
  fieldsOf,
  isDelivery,
  isQuestion,
} from '#native/lanes/fields.ts';
import { decodeNested } from '#native/lanes/nested.ts';
import { oncePer } from '#proto/once-per.ts';
import { blob, struct } from '../actor.ts';
import { contextAt, putContext, type Trace } from '../trace/context.ts';

/** By their byte in a frame. */
const WHATS = [
  ...(['tell', 'ask', 'answer', 'give-up', 'deliver', 'confirm', 'poison'] as const),
  ...(['taken', 'ended', 'records', 'no-room', 'load', 'guest'] as const),
] as const;

/** An actor in an item is its place in the list that its own node has sent. */
export type Item = {
  readonly what: (typeof WHATS)[number];
  /** Whom it is for; and who says it, or in whose name. */
  readonly to: number;
  readonly from: number;
  /** The kind of message, by its place in the declaration. */
  readonly kind: number;
  /** Of a question, a delivery, how many bytes were taken, how many records there are, or how many a member has done (loads.ts). */
  readonly n: number;
  /** What is left for an answer. */
  readonly leftMs: number;
  readonly trace: Trace | undefined;
  readonly body: Uint8Array;
};
export const ITEMS_MAX = 4096;
/** What a message takes up beside its body where it waits. */
const ITEM_BYTES = 256;
export const costOf = ({ body }: Pick<Item, 'body'>): number => ITEM_BYTES + body.length;
/** Stands for the program of a node in the place of an actor. */
export const PROGRAM = 0xffffffff;
/** From here on, a number in the place of an actor stands for one that was started at run time (travellers.ts). */
export const FIRST_GUEST = 1 << 24;
/** The `kind` of an item `guest`: it gives the path of one, or says that all of earlier sessions that are left have been named. */
export const GUEST = { named: 0, noMore: 1 } as const;

/** What (2 bytes), kind (2), to, from, n (8), leftMs (8), trace (24), length of the body. */
const HEAD_BYTES = 56;

/** `head` is left free before them, for whoever sends them. In `memory`, where that has room. */
export const itemsTo = (all: readonly Item[], head = 0, memory?: Uint8Array): Uint8Array => {
  let size = head + 4;
  for (const { body } of all) size += HEAD_BYTES + body.length;
  const isRoom = memory !== undefined && size <= memory.length;
  const bytes = isRoom ? memory.subarray(0, size) : new Uint8Array(size);
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  view.setUint32(head, all.length);
  let at = head + 4;
  for (const { what, to, from, kind, n, leftMs, trace, body } of all) {
    view.setUint16(at, WHATS.indexOf(what));
    view.setUint16(at + 2, kind);
    view.setUint32(at + 4, to);
    view.setUint32(at + 8, from);
    view.setFloat64(at + 12, n);
    view.setFloat64(at + 20, leftMs);
    if (trace !== undefined) putContext(trace, view, at + 28);
    else bytes.fill(0, at + 28, at + 52);
    view.setUint32(at + 52, body.length);
    bytes.set(body, at + HEAD_BYTES);
    at += HEAD_BYTES + body.length;
  }
  return bytes;
};

/** `head` bytes stand before them. Throws a RangeError for what is no list of items from there to its last byte. */
export const itemsFrom = (
  frame: Uint8Array,
  head = 0,
  view = new DataView(frame.buffer, frame.byteOffset, frame.length),
): readonly Item[] => {
  const count = view.getUint32(head);
  if (count > ITEMS_MAX) throw new RangeError(`${count} items, limit ${ITEMS_MAX}`);
  const all: Item[] = [];
  let at = head + 4;
  // Bodies are copied, because the memory of the frame is used again. Those that one actor says in a row are handled in a row,
  // and share a copy. Only records are where they were: they are on their way into a lane.
  let copy = frame;
  let copiedTo = 0;
  let offset = 0;
  let copiedFrom = -1;
  for (let k = 0; k < count; k++) {
    const start = at + HEAD_BYTES;
    const end = start + view.getUint32(at + 52);
    const what = WHATS[view.getUint16(at)];
    const from = view.getUint32(at + 8);
    const [n, leftMs] = [view.getFloat64(at + 12), view.getFloat64(at + 20)];
    const isWhole = what !== undefined && end <= frame.length;
    if (!isWhole || Number.isNaN(n) || Number.isNaN(leftMs)) throw new RangeError('a damaged item');
    if (what !== 'records' && (end > copiedTo || from !== copiedFrom)) {
      copiedFrom = from;
      copiedTo = endOfRun(view, at, from);
      copy = new Uint8Array(copiedTo - start);
      copy.set(frame.subarray(start, copiedTo));
      offset = start;
    }
    const isAlone = start === offset && end === copiedTo;
    all.push({
      what,
      to: view.getUint32(at + 4),
      from,
      kind: view.getUint16(at + 2),
      n,
      leftMs,
      trace: contextAt(view, at + 28),
      body:
        what === 'records'
          ? frame.subarray(start, end)
          : isAlone
            ? copy
            : copy.subarray(start - offset, end - offset),
    });
    at = end;
  }
  if (at !== frame.length) throw new RangeError(`${frame.length - at} bytes after the last item`);
  return all;
};

/** Where the items of `from` end that begin at `at`. */
const endOfRun = (view: DataView, at: number, from: number): number => {
  let end = at;
  while (end + HEAD_BYTES <= view.byteLength && view.getUint32(end + 8) === from) {
    if (WHATS[view.getUint16(end)] === 'records') break;
    const next = end + HEAD_BYTES + view.getUint32(end + 52);
    if (next > view.byteLength) break;
    end = next;
  }
  return end;
};

type Layout = {
  readonly kind: string;
  /** How it is said. */
  readonly what: Item['what'];
  readonly message: Field<unknown>;
  readonly answer: Field<unknown>;
};

/** Between machines there is no memory to share. */
const sent = (fields: Fields): Field<unknown> =>
  struct(
    Object.fromEntries(
      Object.entries(fields).map(([name, field]) => [name, field.code === 'shared' ? blob : field]),
    ),
  ) as Field<unknown>;

/** How the messages of a declaration travel, in its order. */
export const layoutsOf = oncePer((declaration: Declaration): readonly Layout[] =>
  Object.entries(declaration).map(([kind, declared]) => ({
    kind,
    what: isQuestion(declared) ? 'ask' : isDelivery(declared) ? 'deliver' : 'tell',
    message: sent(fieldsOf(declared)),
    answer: sent(isQuestion(declared) ? declared.answer : {}),
  })),
);

/** The fields of a message or an answer. Throws a RangeError for bytes that no lane here could take. */
export const fieldsFrom = (layout: Field<unknown>, body: Uint8Array): object => {
  const fields = decodeNested(layout, body) as { readonly [name: string]: unknown };
  // A byte that is no UTF-8 becomes a character of three.
  if (body.length * 3 <= TEXT_BYTES_MAX) return fields;
  for (const [name, { code }] of Object.entries(layout.fields!)) {
    if (code !== 'str' && code !== 'atom') continue;
    const size = Buffer.byteLength(fields[name] as string);
    if (size > TEXT_BYTES_MAX)
      throw new RangeError(`${name} has ${size} bytes, limit ${TEXT_BYTES_MAX}`);
  }
  return fields;
};

const wayOf = (declared: Declared): string =>
  isQuestion(declared) ? 'a question' : isDelivery(declared) ? 'a delivery' : 'told';

const fieldMisfit = (where: string, a: Field<unknown>, b: Field<unknown>): string | undefined => {
  if (a.code === 'struct' && b.code === 'struct') return misfitOf(where, a.fields!, b.fields!);
  const isWrapped = a.code === 'list' || a.code === 'optional';
  if (isWrapped && a.code === b.code) return fieldMisfit(where, a.item!, b.item!);
  return JSON.stringify(a) === JSON.stringify(b) ? undefined : `${where} differs`;
};

const misfitOf = (where: string, ours: Fields, theirs: Fields): string | undefined => {
  for (const name of new Set([...Object.keys(ours), ...Object.keys(theirs)])) {
    const [a, b] = [ours[name], theirs[name]];
    if (a !== undefined && b !== undefined) {
      const found = fieldMisfit(`${where}.${name}`, a, b);
      if (found !== undefined) return found;
    } else if ((a ?? b)!.code !== 'optional') {
      return `${where}.${name} is known to one of them only, and not optional`;
    }
  }
  return undefined;
};

/** The same for releases whose messages are laid out alike, 16 hexadecimal digits. */
export const fingerprintOf = (declaration: Declaration): string => printed(declaration).digits;
const printed = oncePer((declaration: Declaration) => ({
  digits: Buffer.from(crypto.sha256(Buffer.from(JSON.stringify(declaration))))
    .toString('hex')
    .slice(0, 16),
}));

/** Names the first message in which two releases of an actor do not fit; undefined when they understand each other. */
export const misfit = (ours: Declaration, theirs: Declaration): string | undefined => {
  for (const [kind, declared] of Object.entries(ours)) {
    const other = theirs[kind];
    if (other === undefined) continue; // a message that they do not know is refused when it is sent
    if (wayOf(declared) !== wayOf(other))
      return `${kind} is ${wayOf(declared)} and ${wayOf(other)}`;
    const answers = [declared, other].map((one) => (isQuestion(one) ? one.answer : {}));
    const found =
      misfitOf(kind, fieldsOf(declared), fieldsOf(other)) ??
      misfitOf(`${kind}.answer`, answers[0]!, answers[1]!);
    if (found !== undefined) return found;
  }
  return undefined;
};
