/** The header of a record in a lane, and what a sender writes into it. */

/**
 * Words of a header: length | tag | sequence | sender's incarnation | number of the question, or
 * gap of a delivery | asker's incarnation (in answers) | deadline, or number of a delivery (2
 * words) | trace id (4) | span id (2).
 */
export const HEADER_WORDS = 14;
/**
 * No offset in a lane is larger. An offset that was masked with this is the same number, but V8 then knows that adding to it
 * cannot overflow, and leaves out a check for each word.
 */
export const OFFSET_MASK = 0x1fffffff;
export const KIND_MASK = 0xffff;
export const QUESTION = 0x20000;
export const REPLY = 0x40000;
export const DELIVERY = 0x80000;

/**
 * What travels with every message besides its body. One object for each actor, reused. The sender
 * is not in it, because each lane has only one.
 */
export type Envelope = {
  /** Words of the lane that this message must leave free. They are kept for answers. */
  room: number;
  incarnation: number;
  /** Monotonic milliseconds (native/clock.ts); 0 for none. */
  deadline: number;
  /** False when messages carry no trace id. */
  readonly traced: boolean;
  trace0: number;
  trace1: number;
  trace2: number;
  trace3: number;
  span0: number;
  span1: number;
};

/** All records that a step has written carry its span. */
export type StepSpan = { readonly span0: number; readonly span1: number };

/** Methods of Node's Buffer that its types leave out. The texts of records are written and read with them. */
export type TextBuffer = Buffer & {
  utf8Write(text: string, at: number): number;
  utf8Slice(from: number, to: number): string;
  latin1Slice(from: number, to: number): string;
};
