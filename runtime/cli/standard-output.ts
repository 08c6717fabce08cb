/** Node's standard output ignores partial writes to a file, and blocks on a terminal. */
import { fstatSync, writeFileSync } from 'node:fs';
import { Writable } from 'node:stream';

/** Standard output as a stream that reports an error if a disk fills up in the middle of a write. */
export const standardOutput = (): Writable => {
  if (!fstatSync(1).isFile()) return process.stdout;
  return new Writable({
    write: (chunk: Buffer, _, done): void => {
      try {
        writeFileSync(1, chunk);
      } catch (fault) {
        return done(fault as Error);
      }
      done();
    },
  });
};

type TtyHandle = { readonly fd: number; setBlocking(isBlocking: boolean): void };

/** Sets whether writes wait for a terminal that takes no output. Node has no public way to do this. */
export const setTerminalBlocking = (isBlocking: boolean): void => {
  for (const stream of [process.stdout, process.stderr]) {
    const handle = (stream as { readonly _handle?: TtyHandle })._handle;
    // If libuv was not allowed to reopen the terminal, the descriptor is shared with the shell, and its mode must not change.
    if (stream.isTTY && handle !== undefined && handle.fd !== stream.fd)
      handle.setBlocking(isBlocking);
  }
};
