/**
 * The vocabulary of a protocol declaration. One declaration gives the TypeScript types, the layout
 * of the messages in shared memory, and their names in traces.
 */
export type FieldCode =
  | 'f64'
  | 'u32'
  | 'i64'
  | 'bool'
  | 'bytes'
  | 'blob'
  | 'str'
  | 'atom'
  | 'oneOf'
  | 'list'
  | 'struct'
  | 'optional'
  | 'address'
  | 'shared';

export type Field<T> = {
  readonly code: FieldCode;
  /** Bytes in the fixed part of the layout; 0 when the size varies. */
  readonly size: number;
  readonly values?: readonly string[];
  readonly item?: Field<unknown>;
  readonly fields?: { readonly [name: string]: Field<unknown> };
  /** Set for an address: the name and the messages of the actor that it is for. */
  readonly of?: { readonly name: string; readonly declaration: object };
  readonly _type?: T;
};

export const f64: Field<number> = { code: 'f64', size: 8 };
export const u32: Field<number> = { code: 'u32', size: 4 };
/** A 64-bit signed integer, as bigint. Milliseconds and heights are safe integers: use f64. */
export const i64: Field<bigint> = { code: 'i64', size: 8 };
export const bool: Field<boolean> = { code: 'bool', size: 1 };
/** Exactly n bytes, copied out on receipt. */
export const bytes = (n: number): Field<Uint8Array> => ({ code: 'bytes', size: n });
/**
 * Any number of bytes (up to 32 MiB), copied out on receipt. Above 32 KiB they travel in slabs
 * instead of the lane.
 */
export const blob: Field<Uint8Array> = { code: 'blob', size: 0 };
/** Text up to 32,767 bytes of UTF-8. */
export const str: Field<string> = { code: 'str', size: 0 };
/**
 * Text that repeats, such as names and topics. The receiver keeps texts that it has seen, so it
 * allocates nothing when one comes again.
 */
export const atom: Field<string> = { code: 'atom', size: 0 };
/** One of a fixed set of strings. Takes one byte. */
export const oneOf = <const V extends readonly string[]>(...values: V): Field<V[number]> => ({
  code: 'oneOf',
  size: 1,
  values,
});
export const LIST_ITEMS_MAX = 4096;
/** Up to 4,096 items of one field, which may be a struct or a list itself. */
export const list = <T>(item: Field<T>): Field<readonly T[]> => ({
  code: 'list',
  size: 0,
  item: item as Field<unknown>,
});
/** Several fields as one, `struct({ host: str, port: u32 })`. They may be structs and lists themselves. */
export const struct = <const F extends Fields>(fields: F): Field<Body<F>> => ({
  code: 'struct',
  size: 0,
  fields,
});
/** A field that may be left out. Its receiver gets undefined. */
export const optional = <T>(item: Field<T>): Field<T | undefined> => ({
  code: 'optional',
  size: 0,
  item: item as Field<unknown>,
});
/** The absolute path of an actor. The receiver gets an address like `of` with that path. */
export const addressLike = <T extends NonNullable<Field<unknown>['of']>>(of: T): Field<T> => ({
  code: 'address',
  size: 0,
  of,
});
/**
 * Bytes in shared memory, passed by reference: the sender writes them once, and every receiver
 * reads them in place (a batch of flows, for example). The sender gives any Uint8Array. When it
 * sends the same array to several actors within one step, the array is written once. The receiver's
 * view is aligned to 8 bytes and must not be written to. It is valid until the step and the io
 * calls that the step started have ended. Up to 512 KiB.
 */
export const shared: Field<Uint8Array> = { code: 'shared', size: 8 };

// biome-ignore lint/suspicious/noExplicitAny: a declaration holds fields of any type
export type Fields = { readonly [name: string]: Field<any> };
export type Question<F extends Fields, A extends Fields> = { readonly ask: F; readonly answer: A };
/** Declares a request that is sent with `ask`, and its answer. */
export const question = <F extends Fields, A extends Fields>(
  ask: F,
  answer: A,
): Question<F, A> => ({
  ask,
  answer,
});
/** A message that is delivered at least once: its receiver has to confirm it. */
export type Delivery<F extends Fields> = { readonly deliver: F };
/** A message for `fx.deliver`: kept and sent again until its receiver has confirmed it. */
export const delivery = <F extends Fields>(fields: F): Delivery<F> => ({ deliver: fields });

export type Declared = Fields | Question<Fields, Fields> | Delivery<Fields>;
export type Declaration = { readonly [kind: string]: Declared };

/**
 * Identifies a delivery for `fx.confirm`, also in a later step: its sender, and the number that the
 * sender gave it.
 */
export type Delivered = {
  readonly from: number;
  readonly n: number;
  /** The distance to the unconfirmed delivery before it; 0 when there is none. */
  readonly gap: number;
};

/** Where an answer goes. It may be kept and answered in a later step. */
export type ReplyTo<A> = {
  readonly from: number;
  readonly ask: number;
  readonly incarnation: number;
  readonly kind: number;
  /** The deadline of the question, monotonic milliseconds. */
  readonly dueMs?: number;
  readonly _answer?: A;
};

type ValueOf<F> = F extends Field<infer T> ? T : never;
type OptionalIn<F extends Fields> = {
  [K in keyof F]: undefined extends ValueOf<F[K]> ? K : never;
}[keyof F];
type Body<F extends Fields> = [OptionalIn<F>] extends [never]
  ? { readonly [K in keyof F]: ValueOf<F[K]> }
  : { readonly [K in Exclude<keyof F, OptionalIn<F>>]: ValueOf<F[K]> } & {
      readonly [K in OptionalIn<F>]?: ValueOf<F[K]>;
    };

/** The messages that an actor of this declaration receives. */
export type MessageOf<D extends Declaration> = {
  [K in keyof D & string]: D[K] extends Question<infer F, infer A>
    ? { readonly kind: K; readonly replyTo: ReplyTo<Body<A>> } & Body<F>
    : D[K] extends Delivery<infer F>
      ? { readonly kind: K; readonly delivery: Delivered } & Body<F>
      : D[K] extends Fields
        ? { readonly kind: K } & Body<D[K]>
        : never;
}[keyof D & string];

/** The messages that can be sent to the actor with `tell`. */
export type TellOf<D extends Declaration> = {
  [K in keyof D & string]: D[K] extends Question<Fields, Fields> | Delivery<Fields>
    ? never
    : D[K] extends Fields
      ? { readonly kind: K } & Body<D[K]>
      : never;
}[keyof D & string];

/** The messages that can be sent to the actor with `deliver`. */
export type DeliveryOf<D extends Declaration> = {
  [K in keyof D & string]: D[K] extends Delivery<infer F> ? { readonly kind: K } & Body<F> : never;
}[keyof D & string];

/** The messages that can be sent to the actor with `ask`. */
export type QuestionOf<D extends Declaration> = {
  [K in keyof D & string]: D[K] extends Question<infer F, Fields>
    ? { readonly kind: K } & Body<F>
    : never;
}[keyof D & string];

export type AnswerTo<D extends Declaration, K extends keyof D> =
  D[K] extends Question<Fields, infer A> ? Body<A> : never;

/** A plain message may have a field named `answer` or `deliver`, and a set of fields may have one named `code`. */
export const isField = (value: Field<unknown> | Fields): boolean => typeof value?.code === 'string';

export const isQuestion = (d: Declared): d is Question<Fields, Fields> =>
  'answer' in d && !isField(d.answer);

export const isDelivery = (d: Declared): d is Delivery<Fields> =>
  'deliver' in d && !isField(d.deliver);

/** Returns the fields of a plain message, a question or a delivery. */
export const fieldsOf = (d: Declared): Fields =>
  isQuestion(d) ? d.ask : isDelivery(d) ? d.deliver : d;

/** Returns the protocol declarations of all addresses that a field contains. */
export const addressesIn = ({ of, item, fields = {} }: Field<unknown>): readonly Declaration[] => {
  if (of !== undefined) return [of.declaration as Declaration];
  return [...(item === undefined ? [] : [item]), ...Object.values(fields)].flatMap(addressesIn);
};
