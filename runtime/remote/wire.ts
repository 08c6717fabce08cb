/**
 * The wire format between nodes. A frame holds many items, each a message or its outcome. Messages are encoded in the layout of the
 * receiver's release. Optional fields that only one side knows are omitted, and incompatible messages are rejected before anything is
 * sent.
 */

import { crypto } from '#native/crypto.ts';
import { TEXT_BYTES_MAX } from '#native/lanes/codecs.ts';
import {
  addressesIn,
  type Declaration,
  type Declared,
  type Field,
  type Fields,
  fieldsOf,
  isDelivery,
  isQuestion,
} from '#native/lanes/fields.ts';
import { decodeNested, WORDS_MAX } from '#native/lanes/nested.ts';
import { oncePer } from '#proto/once-per.ts';
import { blob, struct } from '../actor.ts';
import { contextAt, putContext, type Trace } from '../trace/context.ts';
import { SMALL_BYTES } from './buffers.ts';

/** The item types. A type's index is its code on the wire. */
const WHATS = [
  ...(['tell', 'ask', 'answer', 'give-up', 'deliver', 'confirm', 'poison'] as const),
  ...(['taken', 'ended', 'records', 'no-room', 'load', 'guest', 'lookup', 'found'] as const),
  'returned',
] as const;

/** An item identifies actors by their places in the list from the sending node's greeting. */
export type Item = {
  readonly what: (typeof WHATS)[number];
  /** The receiver, and the actor that sends the item or on whose behalf it is sent. */
  readonly to: number;
  readonly from: number;
  /** The kind of message, by its place in the declaration. */
  readonly kind: number;
  /** Depending on `what`: a request or delivery number, a count of bytes taken or of records, or a member's progress (loads.ts). */
  readonly n: number;
  /** The time left until a request's deadline. */
  readonly leftMs: number;
  readonly trace: Trace | undefined;
  readonly body: Uint8Array;
};

export const NONE = new Uint8Array();
/** The fields are assigned one by one, because an object spread would cost more than all other work on an item. */
export const plainItem = (
  what: Item['what'],
  from: number,
  { to = 0, kind = 0, n = 0, leftMs = 0, trace, body = NONE }: Partial<Item> = {},
): Item => ({ what, to, from, kind, n, leftMs, trace, body });

export const ITEMS_MAX = 4096;
/** A node that receives a larger frame closes the connection. */
export const FRAME_BYTES_MAX = 33 << 20;
/** The largest body that fits into a frame of its own. A lane takes more, because it limits each blob and not their sum. */
export const BODY_BYTES_MAX = FRAME_BYTES_MAX - 128;
export const tooLarge = ({ length }: Uint8Array): string =>
  `with ${length} bytes it is too large for another node, limit ${BODY_BYTES_MAX}`;
/** The memory overhead of a queued message, in addition to its body. */
const ITEM_BYTES = 256;
export const costOf = ({ body }: Pick<Item, 'body'>): number => ITEM_BYTES + body.length;
/** The actor number that denotes a node's program. */
export const PROGRAM = 0xffffffff;
/** Actor numbers from this one upwards denote actors that were started at run time (travellers.ts). */
export const FIRST_GUEST = 1 << 24;
/** Numbers from this one up to the guests' denote children for which the other node has a proxy (proxies.ts). */
export const FIRST_REFERENCE = 1 << 20;
export const isReference = (actor: number): boolean =>
  actor >= FIRST_REFERENCE && actor < FIRST_GUEST;
/** The `kind` of a `no-room` item by which a child's pool reports that the asked member has ended. */
export const MEMBER_ENDED = 1;
/** The kinds of a `guest` item. `named` gives a guest's path, and `noMore` ends the list of guests left from earlier sessions. */
export const GUEST = { named: 0, noMore: 1 } as const;

/** What (2 bytes), kind (2), to, from, n (8), leftMs (8), trace (24), length of the body. */
const HEAD_BYTES = 56;

/** Making a DataView takes longer than encoding an item, so memory that is reused keeps its view. */
export const viewOf = oncePer((bytes: Uint8Array) => new DataView(bytes.buffer, bytes.byteOffset));

/** Encodes the items after `head` bytes that are reserved for the caller's header. Uses `memory` if it is large enough. */
export const itemsTo = (all: readonly Item[], head = 0, memory?: Uint8Array): Uint8Array => {
  let size = head + 4;
  for (const { body } of all) size += HEAD_BYTES + body.length;
  const isRoom = memory !== undefined && size <= memory.length;
  const bytes = isRoom ? memory.subarray(0, size) : new Uint8Array(size);
  const view = viewOf(isRoom ? memory : bytes);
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

/** Decodes the items after the first `head` bytes. Throws a RangeError unless the rest of the frame is exactly a list of items. */
export const itemsFrom = (
  frame: Uint8Array,
  head = 0,
  view = new DataView(frame.buffer, frame.byteOffset, frame.length),
): readonly Item[] => {
  const count = view.getUint32(head);
  if (count > ITEMS_MAX) throw new RangeError(`${count} items, limit ${ITEMS_MAX}`);
  const all: Item[] = [];
  let at = head + 4;
  // Bodies are copied because the frame's memory is reused. Consecutive small items from one actor are handled together, so they
  // share a copy. Records are not copied here, because they are about to be copied into a lane.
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
      copiedTo = end - start < SMALL_BYTES ? endOfRun(view, at, from) : end;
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

/** Returns the end of the run of small items from `from` that begins at `at`. */
const endOfRun = (view: DataView, at: number, from: number): number => {
  let end = at;
  while (end + HEAD_BYTES <= view.byteLength && view.getUint32(end + 8) === from) {
    if (WHATS[view.getUint16(end)] === 'records') break;
    const next = end + HEAD_BYTES + view.getUint32(end + 52);
    if (next > view.byteLength || next - end - HEAD_BYTES >= SMALL_BYTES) break;
    end = next;
  }
  return end;
};

export type Layout = {
  readonly kind: string;
  /** Whether the message is a tell, a request or a delivery. */
  readonly what: Item['what'];
  readonly message: Field<unknown>;
  readonly answer: Field<unknown>;
  /** Whether the message or its answer has an address field. */
  readonly hasAddresses: boolean;
};

/** Shared-memory fields are sent as blobs, because machines cannot share memory. */
const sent = (fields: Fields): Field<unknown> =>
  struct(
    Object.fromEntries(
      Object.entries(fields).map(([name, field]) => [name, field.code === 'shared' ? blob : field]),
    ),
  ) as Field<unknown>;

/** The wire layouts of a declaration's messages, in declaration order. */
export const layoutsOf = oncePer((declaration: Declaration): readonly Layout[] =>
  Object.entries(declaration).map(([kind, declared]) => {
    const what = isQuestion(declared) ? 'ask' : isDelivery(declared) ? 'deliver' : 'tell';
    const message = sent(fieldsOf(declared));
    const answer = sent(isQuestion(declared) ? declared.answer : {});
    const hasAddresses = [message, answer].flatMap(addressesIn).length > 0;
    return { kind, what, message, answer, hasAddresses };
  }),
);

/** Decodes the fields of a message or an answer. Throws a RangeError for data that a local lane would not accept. */
export const fieldsFrom = (layout: Field<unknown>, body: Uint8Array): object => {
  const fields = decodeNested(layout, body) as { readonly [name: string]: unknown };
  // Text can grow threefold, because an invalid UTF-8 byte is decoded as a three-byte replacement character.
  if (body.length * 3 <= TEXT_BYTES_MAX) return fields;
  for (const [name, { code }] of Object.entries(layout.fields!)) {
    if (code !== 'str' && code !== 'atom') continue;
    const size = Buffer.byteLength(fields[name] as string);
    if (size > TEXT_BYTES_MAX)
      throw new RangeError(`${name} has ${size} bytes, limit ${TEXT_BYTES_MAX}`);
  }
  return fields;
};

/**
 * Like `JSON.stringify`, for values that contain layouts. An address field may lead back to the protocol that contains it, and such a
 * circle ends in an empty object. Only the name of an address matters to its reader.
 */
export const jsonOf = (root: object): string => {
  const above: unknown[] = [];
  return JSON.stringify(root, function (this: unknown, _: string, value: unknown): unknown {
    if (typeof value !== 'object') return value;
    above.length = above.indexOf(this) + 1;
    if (above.includes(value)) return {};
    above.push(value);
    return value;
  });
};

const wayOf = (declared: Declared): string =>
  isQuestion(declared) ? 'a question' : isDelivery(declared) ? 'a delivery' : 'told';

/** Whether the two releases send messages to each other, or ours only reads what theirs has stored. */
type Use = 'exchanged' | 'stored';

const fieldMisfit = (
  where: string,
  a: Field<unknown>,
  b: Field<unknown>,
  use: Use,
): string | undefined => {
  if (use === 'stored' && a.code === 'optional' && b.code !== 'optional' && b.code !== 'shared')
    return fieldMisfit(where, a.item!, b, use);
  if (use === 'stored' && a.code === 'oneOf' && b.code === 'oneOf') {
    const known = new Set(a.values!.slice(0, WORDS_MAX));
    const isReadable = b.values!.slice(0, WORDS_MAX).every((word) => known.has(word));
    return isReadable ? undefined : `${where} was stored with words that its oneOf lacks`;
  }
  if (a.code === 'struct' && b.code === 'struct') return misfitOf(where, a.fields!, b.fields!, use);
  // An address travels as a path, so the messages of the actor that it names may differ.
  if (a.code === 'address' && b.code === 'address' && a.of!.name === b.of!.name) return undefined;
  const isWrapped = a.code === 'list' || a.code === 'optional';
  if (isWrapped && a.code === b.code) return fieldMisfit(where, a.item!, b.item!, use);
  return jsonOf(a) === jsonOf(b) ? undefined : `${where} differs`;
};

/** A kind or a field may have a name that every object inherits, such as `constructor`. */
const ownIn = <T>(all: { readonly [name: string]: T }, name: string): T | undefined =>
  Object.hasOwn(all, name) ? all[name] : undefined;

const misfitOf = (where: string, ours: Fields, theirs: Fields, use: Use): string | undefined => {
  for (const name of new Set([...Object.keys(ours), ...Object.keys(theirs)])) {
    const [a, b] = [ownIn(ours, name), ownIn(theirs, name)];
    if (a !== undefined && b !== undefined) {
      const found = fieldMisfit(`${where}.${name}`, a, b, use);
      if (found !== undefined) return found;
    } else if ((a ?? b)!.code !== 'optional') {
      return `${where}.${name} is known to one of them only, and not optional`;
    }
  }
  return undefined;
};

/** A hash of 16 hexadecimal digits, which is equal for releases with the same message layouts. */
export const fingerprintOf = (declaration: Declaration): string => printed(declaration).digits;
const printed = oncePer((declaration: Declaration) => ({
  digits: Buffer.from(crypto.sha256(Buffer.from(jsonOf(declaration))))
    .toString('hex')
    .slice(0, 16),
}));

/** Describes the first incompatible message between two releases of an actor. Returns undefined if they are compatible. */
export const misfit = (
  ours: Declaration,
  theirs: Declaration,
  use: Use = 'exchanged',
): string | undefined => {
  for (const [kind, declared] of Object.entries(ours)) {
    const other = ownIn(theirs, kind);
    if (other === undefined) continue; // A message that the peer does not know is rejected when it is sent.
    if (wayOf(declared) !== wayOf(other))
      return `${kind} is ${wayOf(declared)} and ${wayOf(other)}`;
    const answers = [declared, other].map((one) => (isQuestion(one) ? one.answer : {}));
    const found =
      misfitOf(kind, fieldsOf(declared), fieldsOf(other), use) ??
      misfitOf(`${kind}.answer`, answers[0]!, answers[1]!, use);
    if (found !== undefined) return found;
  }
  return undefined;
};
