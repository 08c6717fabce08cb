/** W3C trace context (level 1): a trace id, the span that caused what follows, and whether it is recorded. */

/** 32-bit words: trace id (4), span id (2). */
export type Trace = readonly [number, number, number, number, number, number];

const word = (value: number): string => (value >>> 0).toString(16).padStart(8, '0');

/** 32 hex digits. */
export const traceIdOf = ([a, b, c, d]: readonly number[]): string =>
  word(a!) + word(b!) + word(c!) + word(d!);

/** 16 hex digits. */
export const spanIdOf = (first: number, second: number): string => word(first) + word(second);

export const traceparentOf = (trace: Trace, isRecorded: boolean): string =>
  `00-${traceIdOf(trace)}-${spanIdOf(trace[4], trace[5])}-${isRecorded ? '01' : '00'}`;

/** Bytes of a context in a frame between peers. */
export const CONTEXT_BYTES = 24;

export const putContext = (trace: Trace, view: DataView, at: number): void => {
  for (let k = 0; k < trace.length; k++) view.setInt32(at + 4 * k, trace[k]!);
};

export const writeContext = (trace: Trace, into: Uint8Array, at: number): void =>
  putContext(trace, new DataView(into.buffer, into.byteOffset), at);

/** Undefined when the trace id or the span id is all zeros, which W3C does not allow. */
export const contextAt = (view: DataView, at: number): Trace | undefined => {
  const a = view.getInt32(at);
  const b = view.getInt32(at + 4);
  const c = view.getInt32(at + 8);
  const d = view.getInt32(at + 12);
  const span0 = view.getInt32(at + 16);
  const span1 = view.getInt32(at + 20);
  return (a | b | c | d) === 0 || (span0 | span1) === 0 ? undefined : [a, b, c, d, span0, span1];
};

export const readContext = (from: Uint8Array, at: number): Trace | undefined =>
  contextAt(new DataView(from.buffer, from.byteOffset), at);

const HEADER = /^(?!ff)[0-9a-f]{2}-([0-9a-f]{32})-([0-9a-f]{16})-[0-9a-f]{2}(?:-.*)?$/;

/** Reads a `traceparent` header. Returns undefined when it is invalid, which includes all zeros and version ff. */
export const parseTraceparent = (header: string | undefined): Trace | undefined => {
  const match = HEADER.exec(header ?? '');
  return match === null ? undefined : readContext(Buffer.from(`${match[1]}${match[2]}`, 'hex'), 0);
};
