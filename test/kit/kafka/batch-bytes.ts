/** The numbers, lengths and records that Kafka's batches are made of. */

export const int = (bytes: number, value: number): Buffer =>
  Buffer.from(value.toString(16).padStart(2 * bytes, '0'), 'hex');

export const sized = (...parts: Buffer[]): Buffer => {
  const bytes = Buffer.concat(parts);
  return Buffer.concat([int(4, bytes.length), bytes]);
};

const varint = (value: number): number[] => {
  const bytes = [];
  let rest = 2 * value;
  for (; rest > 127; rest >>>= 7) bytes.push((rest & 127) | 128);
  return [...bytes, rest];
};

/** A record without key and headers. */
export const record = (text: string, delta = 0): Buffer => {
  const head = [0, 0, ...varint(delta), 1, ...varint(text.length)];
  const length = varint(head.length + text.length + 1);
  return Buffer.concat([Buffer.from([...length, ...head]), Buffer.from(`${text}\0`)]);
};
