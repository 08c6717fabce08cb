/** Reads pieces of a requested size from a stream of chunks. */
import type { Chunks } from './through.ts';

export const cursorOf = (chunks: Chunks) => {
  const source = chunks[Symbol.asyncIterator]();
  let held: Uint8Array = new Uint8Array(0);
  const fill = async (): Promise<boolean> => {
    while (held.length === 0) {
      const { done, value } = await source.next();
      if (done === true) return false;
      held = value;
    }
    return true;
  };
  /** The next bytes, at most `most` of them; none at the end. */
  const some = async (most: number): Promise<Uint8Array> => {
    if (!(await fill())) return held;
    const taken = held.subarray(0, most);
    held = held.subarray(taken.length);
    return taken;
  };
  /** Reads `count` bytes, or fewer at the end of the input. */
  const exactly = async (count: number): Promise<Buffer> => {
    const parts: Uint8Array[] = [];
    for (let left = count; left > 0; ) {
      const part = await some(left);
      if (part.length === 0) break;
      parts.push(part);
      left -= part.length;
    }
    return Buffer.concat(parts);
  };
  /** Gives back the end of what `some` has just returned. */
  const back = (bytes: Uint8Array): void => {
    held = held.length === 0 ? bytes : Buffer.concat([bytes, held]);
  };
  return { some, exactly, back };
};
export type Cursor = ReturnType<typeof cursorOf>;

/** Yields the next `bytes` bytes, or fewer at the end of the input. */
export async function* run(cursor: Cursor, bytes: number): AsyncGenerator<Uint8Array, void, void> {
  for (let left = bytes; left > 0; ) {
    const part = await cursor.some(left);
    if (part.length === 0) return;
    left -= part.length;
    yield part;
  }
}
