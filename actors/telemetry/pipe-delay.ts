/** The writer of a pipe may be watching a quiet network, on which a full batch takes minutes or hours. */
import { pause } from '#native/pause.ts';

/** A marker sent in place of a chunk. It tells the reader to flush its batch now, however small the batch is. */
export const DUE = new Uint8Array(0);

/** The same chunks, each followed by DUE within `delayMs`. */
export async function* withDelay(
  chunks: AsyncIterator<Uint8Array, void>,
  delayMs: number,
): AsyncGenerator<Uint8Array, void, void> {
  let due: Promise<void> | undefined;
  for (let next = chunks.next(); ; ) {
    const came = await (due === undefined ? next : Promise.race([due, next]));
    if (came === undefined) {
      due = undefined;
      yield DUE;
      continue;
    }
    if (came.done === true) return;
    due ??= pause(delayMs);
    yield came.value;
    next = chunks.next();
  }
}
