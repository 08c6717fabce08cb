/** Reads the files that people name in settings and commands. Such a path may also lead to a folder, a pipe or a device. */
import { closeSync, constants, fstatSync, openSync, readFileSync, readSync } from 'node:fs';
import { monotonicMs } from './clock.ts';

/** Secret stores hand out keys through named pipes. Their writer already waits when the reader comes, or returns at once. */
const WRITER_WAIT_MS = 1000;
/** A writer that serves one reader after another soon opens the pipe again, and the end of its first copy shows only until then. */
const POLL_MS = 0.02;
const CHUNK_BYTES = 1 << 16;
/** A device such as /dev/urandom never ends. */
const STREAM_BYTES_MAX = 1 << 26;

/** Callers that mask the path show only the code of an error, so these codes are their own explanation. */
const NO_WRITER = 'a pipe that nothing writes to';
const ENDLESS = `a pipe or device with more than ${STREAM_BYTES_MAX >> 20} MiB`;

const refusal = (code: string): Error => Object.assign(new Error(`${code},`), { code });

/**
 * Adds the path to an error that lacks it, as Node's does once the file has opened. That includes EISDIR, for the folder that Docker
 * makes in place of a missing file that it is to mount.
 */
export const withPath = (fault: unknown, file: string): unknown =>
  fault instanceof Error && !('path' in fault)
    ? Object.assign(fault, { message: `${fault.message} '${file}'`, path: file })
    : fault;

/** Returns undefined while a writer is there but has written nothing new, and 0 if there is no writer. */
const readWaiting = (handle: number, chunk: Buffer): number | undefined => {
  try {
    return readSync(handle, chunk);
  } catch (fault) {
    if ((fault as NodeJS.ErrnoException).code === 'EAGAIN') return undefined;
    throw fault;
  }
};

/** A writer that has the pipe open may take its time, because it may be asking somebody for a passphrase. */
const readStream = (handle: number, isPipe: boolean): Buffer => {
  const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
  const sleeper = new Int32Array(new SharedArrayBuffer(4));
  const parts: Buffer[] = [];
  let total = 0;
  const openedAtMs = monotonicMs();
  for (;;) {
    const count = readWaiting(handle, chunk);
    if (count === 0 && (total > 0 || !isPipe)) return Buffer.concat(parts);
    if (count === 0 && monotonicMs() - openedAtMs > WRITER_WAIT_MS) throw refusal(NO_WRITER);
    if (count === undefined || count === 0) {
      Atomics.wait(sleeper, 0, 0, POLL_MS);
      continue;
    }
    total += count;
    if (total > STREAM_BYTES_MAX) throw refusal(ENDLESS);
    parts.push(Buffer.from(chunk.subarray(0, count)));
  }
};

export type NamedFile = { readonly bytes: Buffer; readonly mode: number };

/** The content and the permissions come from the same file, even if the path is replaced meanwhile. */
export const readWithMode = (file: string): NamedFile => {
  // Otherwise, opening a named pipe waits for a writer, and not even the end of the process interrupts that.
  const handle = openSync(file, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    const stats = fstatSync(handle);
    const isStream = stats.isFIFO() || stats.isCharacterDevice();
    const bytes = isStream ? readStream(handle, stats.isFIFO()) : readFileSync(handle);
    return { bytes, mode: stats.mode & 0o777 };
  } catch (fault) {
    throw withPath(fault, file);
  } finally {
    closeSync(handle);
  }
};

/** Like `readFileSync`, but every error names the file, and a pipe without a writer or an endless device is refused. */
export const readNamed = (file: string): Buffer => readWithMode(file).bytes;
