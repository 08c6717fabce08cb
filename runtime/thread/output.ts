/**
 * Node sends a thread's standard output to the main thread one write at a time, and keeps later writes in the thread until the main
 * thread asks for more. They are lost if the thread is terminated before that, and Node has no call that sends them at once.
 */
import type { Writable } from 'node:stream';

/** Returns a function that completes the stream's pending write, which makes the stream send all that waits behind it. */
const flusherOf = (stream: Writable): (() => void) => {
  const send = stream._writev!.bind(stream);
  let pending: (() => void) | undefined;
  const flush = (): void => {
    const done = pending;
    pending = undefined;
    done?.();
  };
  stream._writev = (chunks, done) => {
    pending = done;
    send(chunks, flush);
  };
  return flush;
};

/** Returns a function that sends what this thread has written to its standard output and error so far. */
export const outputFlusher = (): (() => void) => {
  const [out, error] = [flusherOf(process.stdout), flusherOf(process.stderr)];
  return () => {
    out();
    error();
  };
};
