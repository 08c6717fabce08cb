/**
 * Compiles a protocol declaration into code that writes and reads its messages directly in a lane.
 * The code is generated with `new Function`, because closures over a list of fields are five times
 * slower.
 *
 * The body of a record has, in this order: fields of 8 bytes, fields of 4 bytes and sizes of blobs,
 * sizes of texts, fixed bytes, single bytes. Then, aligned to 8 bytes, come blobs, nested fields and
 * shared fields (each padded to 8), and the texts.
 */
import { oncePer } from '#proto/once-per.ts';
import { codecs } from './codecs.ts';
import {
  type Declaration,
  type Fields,
  fieldsOf,
  isDelivery,
  isQuestion,
  type ReplyTo,
} from './fields.ts';
import type { Lane } from './lane.ts';
import { fieldCode } from './nested.ts';
import { DELIVERY, type Envelope, HEADER_WORDS, OFFSET_MASK, QUESTION, REPLY } from './record.ts';

type Message = { readonly kind: string };

/** Returns what a snapshot holds in place of a mutable value. */
export type Copier = {
  bytes(value: Uint8Array): Uint8Array;
  nested(value: unknown, encoded: Uint8Array): unknown;
};

export type Protocol = {
  readonly kinds: readonly string[];
  readonly kindOf: ReadonlyMap<string, number>;
  /** Words of the largest answer with its header, when its texts and blobs are empty. */
  readonly answerWords: number;
  /**
   * Writes a message with its header. Returns false when there is no room, or no slab
   * (`lane.starved`). Throws a RangeError that names message and field when a value does not fit
   * the layout.
   */
  readonly send: (lane: Lane, message: Message, e: Envelope, ask: number) => boolean;
  readonly sendReply: (
    lane: Lane,
    answer: object,
    e: Envelope,
    to: Omit<ReplyTo<unknown>, 'from'>,
  ) => boolean;
  /**
   * Checks a message as `send` does, and returns a copy that is good only for sending it later. With `answers`, the number of a
   * question's kind, it does the same for `sendReply`. The copier is called only after all checks.
   */
  readonly snapshot: <M extends object>(lane: Lane, message: M, c: Copier, answers?: number) => M;
  /** Reads the message whose body starts at word `body`. */
  readonly receive: (lane: Lane, body: number, kind: number) => Message;
  readonly receiveReply: (lane: Lane, body: number, kind: number) => object;
  /**
   * For each kind, whether its records can be copied byte for byte to another lane or machine. That holds for messages that are sent
   * with `tell` and consist only of numbers, booleans, fixed bytes, `oneOf` values and strings.
   */
  readonly isPlain: readonly boolean[];
  /**
   * Computes the length in words of the record whose body starts at word `body`, from its contents. Returns 0 if they are invalid.
   * Works only for plain messages.
   */
  readonly measure: (memory: Memory, body: number, kind: number) => number;
};

/** Views of the memory that holds records. */
export type Memory = Pick<Lane, 'i32' | 'f64' | 'i64' | 'u8' | 'u16' | 'text'>;

/** The code for one set of fields. `items` collects its nested fields. */
type Plan = {
  readonly write: string;
  readonly read: (head: string) => string;
  readonly snapshot: (head: string) => string;
  /** Words of the fixed part. */
  readonly words: number;
  /** Code that computes the length of a record in words; undefined if the record may refer to slabs. */
  readonly size: string | undefined;
};

const NAME = /^[A-Za-z_][A-Za-z0-9_]*$/;
const RESERVED = new Set([
  'kind',
  'replyTo',
  'delivery',
  'result',
  'listing',
  'terminated',
  '__proto__',
]);

class Writer {
  readonly kind: string;
  readonly items: unknown[];
  readonly write: string[] = [];
  readonly before: string[] = [];
  readonly bound: string[] = [];
  readonly setup: string[] = [];
  readonly read = new Map<string, string>();
  /** The checks that are part of `write`, and the code for a snapshot's fields unless they are taken as they are. */
  readonly checks: string[] = [];
  readonly copies = new Map<string, string>();
  /** The offset of each `oneOf` byte, and how many values it can have. */
  readonly choices: { readonly at: number; readonly count: number }[] = [];
  at = 0;
  constructor(kind: string, items: unknown[]) {
    this.kind = kind;
    this.items = items;
  }
  where(name: string): string {
    return JSON.stringify(`${this.kind}.${name}`);
  }
}

const fixedFields = (w: Writer, fields: Fields, names: readonly string[]): void => {
  const of = (...codes: string[]) => names.filter((n) => codes.includes(fields[n]!.code));
  for (const n of of('f64', 'i64')) {
    const array = fields[n]!.code === 'f64' ? 'f' : 'g';
    const given = array === 'f' ? `m.${n}` : `H.checkI64(${w.where(n)},m.${n})`;
    w.write.push(`${array}[q+${w.at / 8}]=${given};`);
    w.read.set(n, `${array}[q+${w.at / 8}]`);
    w.checks.push(`const N$${n}=${array === 'f' ? '+' : ''}${given};`);
    w.copies.set(n, `N$${n}`);
    w.at += 8;
  }
  for (const n of of('u32')) {
    const checked = `H.checkU32(${w.where(n)},m.${n});`;
    w.write.push(`i[o+${w.at / 4}]=${checked}`);
    w.checks.push(checked);
    w.read.set(n, `i[o+${w.at / 4}]>>>0`);
    w.at += 4;
  }
};

const byteFields = (w: Writer, fields: Fields, names: readonly string[]): void => {
  const of = (code: string) => names.filter((n) => fields[n]!.code === code);
  for (const n of of('bytes')) {
    const { size } = fields[n]!;
    w.write.push(`H.writeBytes(${w.where(n)},l,m.${n},b+${w.at},${size});`);
    w.read.set(n, `H.readBytes(l,b+${w.at},${size})`);
    w.checks.push(`H.checkBytes(${w.where(n)},m.${n},${size});`);
    w.copies.set(n, `C.bytes(m.${n})`);
    w.at += size;
  }
  for (const n of of('bool')) {
    w.write.push(`u[b+${w.at}]=m.${n}?1:0;`);
    w.read.set(n, `u[b+${w.at}]===1`);
    w.at += 1;
  }
  for (const n of of('oneOf')) {
    const words = (fields[n]!.values ?? []).map((v) => JSON.stringify(v));
    const choice = words.map((v, k) => `m.${n}===${v}?${k}:`).join('');
    const checked = `H.checkOne(${w.where(n)},${choice}-1,m.${n});`;
    w.write.push(`u[b+${w.at}]=${checked}`);
    w.checks.push(checked);
    w.read.set(n, `[${words.join(',')}][u[b+${w.at}]]`);
    w.choices.push({ at: w.at, count: words.length });
    w.at += 1;
  }
};

/** Fields that are encoded as bytes before they are written. */
const NESTED: ReadonlySet<string> = new Set(['list', 'struct', 'optional', 'address']);
const LARGE: ReadonlySet<string> = new Set(['blob', 'shared', ...NESTED]);

/**
 * Blobs, nested and shared fields. Their sizes are among the 4-byte fields; their bytes or handles
 * follow the fixed part.
 */
const largeFields = (w: Writer, fields: Fields, names: readonly string[], heads: Heads): void => {
  for (const n of names) {
    const { code } = fields[n]!;
    const head = `o+${heads.get(n)}`;
    const [room, put, size, get] =
      code === 'shared'
        ? ['sharedRoom', 'writeShared', `H.sharedSize(i[${head}])`, 'readShared']
        : ['blobRoom', 'writeBlob', `H.blobSize(l,i[${head}])`, 'readBlob'];
    const given = NESTED.has(code) ? `L$${n}` : `m.${n}`;
    let value = `H.${get}(l,p,i[${head}])`;
    if (NESTED.has(code)) {
      const item = `F[${w.items.push(fields[n]) - 1}]`;
      w.before.push(`const ${given}=H.encodeNested(${w.where(n)},${item},${fieldCode('m', n)});`);
      value = `H.decodeNested(${item},${value})`;
      w.copies.set(n, `C.nested(${fieldCode('m', n)},${given})`);
    } else w.copies.set(n, `C.bytes(${given})`);
    w.bound.push(`+H.${room}(${w.where(n)},l,${given})`);
    w.write.push(
      `p=H.${put}(l,${given},p,${head});if(p<0){l.slabsWanted=l.slabs.abort();l.starved=true;return false}`,
    );
    w.setup.push(`const $${n}=${value};p+=${size};`);
    w.read.set(n, `$${n}`);
  }
};

type Heads = ReadonlyMap<string, number>;

const textFields = (w: Writer, fields: Fields, names: readonly string[], heads: Heads): void => {
  const of = (code: string) => names.filter((n) => fields[n]!.code === code);
  const size = (n: string) => `s[h+${heads.get(n)}]`;
  const [atoms, plain] = [of('atom'), of('str')];
  w.write.push('let z;const h=b>>1;');
  w.setup.push('const h=b>>1;');
  for (const n of [...atoms, ...plain]) {
    w.bound.push(`+H.textBound(${w.where(n)},m.${n})`);
    w.write.push(`z=H.writeText(l,m.${n},p);${size(n)}=z;p+=z&32767;`);
    w.read.set(n, `$${n}`);
  }
  for (const n of atoms) {
    w.setup.push(`const $${n}=H.readAtom(l,p,${size(n)});p+=${size(n)}&32767;`);
  }
  if (plain.length === 0) return;
  const ascii = plain.map((n) => `y=x+${size(n)};$${n}=w.substring(x,y);x=y;`).join('');
  const wide = plain.map((n) => `$${n}=H.readText(l,p,${size(n)});p+=${size(n)}&32767;`).join('');
  w.setup.push(
    `let ${plain.map((n) => `$${n}`).join(',')};if(((${plain.map(size).join('|')})&32768)===0){` +
      `let x=0,y=0;const w=H.readAscii(l,p,${plain.map(size).join('+')});${ascii}}else{${wide}}`,
  );
};

const VIEWS = { i: 'i32', f: 'f64', g: 'i64', u: 'u8', s: 'u16' } as const;

/** Prefixes the code with only those views of the lane that it uses, because V8 would load unused ones too. */
const withViews = (code: string): string => {
  const used = Object.entries(VIEWS).filter(([name]) => code.includes(`${name}[`));
  return `const ${used.map(([name, view]) => `${name}=l.${view},`).join('')}b=o<<2,q=o>>1;${code}`;
};

const plan = (kind: string, fields: Fields, items: unknown[], tag: string, ask: string): Plan => {
  const names = Object.keys(fields);
  const wrong = names.find((n) => !NAME.test(n) || RESERVED.has(n));
  if (wrong !== undefined) throw new TypeError(`message ${kind}: a field cannot be named ${wrong}`);
  const w = new Writer(kind, items);
  const large = names.filter((n) => LARGE.has(fields[n]!.code));
  const texts = names.filter((n) => ['atom', 'str'].includes(fields[n]!.code));
  fixedFields(w, fields, names);
  const heads = new Map<string, number>();
  for (const n of large) {
    heads.set(n, w.at / 4);
    w.at += 4;
  }
  for (const n of texts) {
    heads.set(n, w.at / 2);
    w.at += 2;
  }
  byteFields(w, fields, names);
  const fixed = (w.at + 7) & ~7;
  const varies = large.length + texts.length > 0;
  if (varies) {
    w.write.push(`let p=b+${fixed};`);
    w.setup.push(`let p=b+${fixed};`);
  }
  largeFields(w, fields, large, heads);
  if (texts.length > 0) textFields(w, fields, texts, heads);
  const words = varies ? `(${fixed + 7}${w.bound.join('')}>>3<<1)` : `${fixed >> 2}`;
  const used = varies ? '((p-b+7)>>3<<1)' : `${fixed >> 2}`;
  const sizing =
    `${w.before.join('')}const n=${HEADER_WORDS}+${words};` +
    `if(n>l.quarter)H.tooLarge(${JSON.stringify(kind)},n,l);`;
  const write =
    `${sizing}const r=l.reserve(n,e.room);if(r<0)return false;` +
    `const a=r&${OFFSET_MASK},o=a+${HEADER_WORDS};${withViews(w.write.join(''))}` +
    `${large.length > 0 ? 'if(l.slabs!==undefined)l.slabs.commit();' : ''}` +
    `l.commit(a,${HEADER_WORDS}+${used},${tag},${ask},e);return true;`;
  // All values are read before the message is made, so that V8 writes each of its fields only once.
  const values = names.map((n) => `const V$${n}=${w.read.get(n)};`).join('');
  const body = names.map((n) => `${n}:V$${n}`).join(',');
  const read = (head: string): string =>
    withViews(`${w.setup.join('')}${values}return{${head}${body}};`);
  const copies = names.map((n) => `${n}:${w.copies.get(n) ?? `m.${n}`}`).join(',');
  const snapshot = (head: string): string =>
    `${sizing}${w.checks.join('')}return{${head}${copies}};`;
  const size = sizeOf(w, fixed, heads, large.length === 0);
  return { write, read, snapshot, words: fixed >> 2, size };
};

const sizeOf = (w: Writer, fixed: number, heads: Heads, isPlain: boolean): string | undefined => {
  if (!isPlain) return undefined;
  const texts = [...heads.values()].map((head) => `+(s[(b>>1)+${head}]&32767)`).join('');
  const choices = w.choices.map(({ at, count }) => `u[b+${at}]<${count}&&`).join('');
  return `${choices}true?${HEADER_WORDS}+(${fixed + 7}${texts}>>3<<1):0`;
};

const REPLY_TO = (kind: number): string =>
  `replyTo:{from:l.index,ask:i[o-${HEADER_WORDS - 4}],incarnation:i[o-${HEADER_WORDS - 3}],` +
  `kind:${kind},dueMs:f[(o-${HEADER_WORDS - 6})>>1]},`;

/** The header of a delivery stores the gap in the question-number field, and the delivery's number in the deadline field. */
const DELIVERED = `delivery:{from:l.index,n:f[(o-${HEADER_WORDS - 6})>>1],gap:i[o-${HEADER_WORDS - 4}]},`;

const generate = (declaration: Declaration): Protocol => {
  const kinds = Object.keys(declaration);
  const items: unknown[] = [];
  const cases = { number: '', send: '', receive: '', reply: '', receiveReply: '', measure: '' };
  const isPlain: boolean[] = [];
  let snapshots = '';
  let answerWords = 0;
  kinds.forEach((kind, k) => {
    const declared = declaration[kind]!;
    const asks = isQuestion(declared);
    const id = JSON.stringify(kind);
    const delivers = isDelivery(declared);
    const tag = asks ? k | QUESTION : delivers ? k | DELIVERY : k;
    const from = asks ? REPLY_TO(k) : delivers ? DELIVERED : '';
    const body = plan(kind, fieldsOf(declared), items, `${tag}`, 'ask,0');
    cases.number += `case ${id}:k=${k};break;`;
    cases.send += `case ${k}:{${body.write}}`;
    cases.receive += `case ${k}:{${body.read(`kind:${id},${from}`)}}`;
    snapshots += `case ${id}:{${body.snapshot(`kind:${id},`)}}`;
    isPlain.push(!asks && !delivers && body.size !== undefined);
    if (isPlain[k]) cases.measure += `case ${k}:{${withViews(`return ${body.size};`)}}`;
    if (!asks) return;
    const answer = plan(
      `${kind}.answer`,
      declared.answer,
      items,
      `${k | REPLY}`,
      't.ask,t.incarnation',
    );
    answerWords = Math.max(answerWords, HEADER_WORDS + answer.words);
    cases.reply += `case ${k}:{${answer.write}}`;
    snapshots += `case ${k}:{${answer.snapshot('')}}`;
    cases.receiveReply += `case ${k}:{${answer.read('')}}`;
  });
  const known = JSON.stringify(` of this actor, whose kinds are ${kinds.join(', ') || 'none'}`);
  const make = (signature: string, head: string, on: string, body: string, named = on) =>
    new Function(
      'H',
      'F',
      `'use strict';return (${signature})=>{${head}switch(${on}){${body}` +
        `default:throw new TypeError('no message '+${named}+${known})}}`,
    )(codecs, items);
  // With a switch over `m.kind` itself, V8 would read the fields of one kind as if the message might be of any other.
  const numbering = `const c=m.kind;let k=-1;switch(c){${cases.number}}`;
  const masking = `o&=${OFFSET_MASK};`;
  let snapshot: Protocol['snapshot'] | undefined; // Most protocols never need it.
  return {
    kinds,
    kindOf: new Map(kinds.map((kind, k) => [kind, k])),
    answerWords,
    send: make('l,m,e,ask', numbering, 'k', cases.send, 'c'),
    sendReply: make('l,m,e,t', '', 't.kind', cases.reply),
    snapshot: (lane, message, copier, answers) => {
      snapshot ??= make('l,m,C,k', '', '(k??m.kind)', snapshots) as Protocol['snapshot'];
      return snapshot(lane, message, copier, answers);
    },
    receive: make('l,o,k', masking, 'k', cases.receive),
    receiveReply: make('l,o,k', masking, 'k', cases.receiveReply),
    isPlain,
    measure: make('l,o,k', masking, 'k', cases.measure),
  };
};

/** Returns the code for a declaration. Both ends of a lane compile the same one. */
export const compile = oncePer(generate);
