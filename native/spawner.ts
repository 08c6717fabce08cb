/**
 * Starts programs through a small helper process, which can also call libnftables itself (nft-library.ts). A process of several
 * hundred MiB copies its page tables to start a program, which blocks the calling thread for 20 to 60 ms and slows all others
 * (docs/benchmarks.md). The helper needs 2 ms. It is started at a thread's first call, reused, and restarted if it has died, and it
 * never delays the exit of the process.
 */
import { type ChildProcess, fork } from 'node:child_process';
import type { Socket } from 'node:net';
import { fileURLToPath } from 'node:url';

const MAIN = fileURLToPath(new URL('./spawner-process.ts', import.meta.url));
/** If no answer has come this long after the programs' own timeouts, the helper itself is hung. */
const ANSWER_MARGIN_MS = 5000;
/** The limit on concurrent calls. Exceeding it is a bug of the caller. */
const OPEN_MAX = 64;

export type Run = {
  /** The program and its arguments. The program is looked up on the current PATH; see `searchPath`. */
  readonly words: readonly string[];
  /** The program's standard input. */
  readonly input: string;
  /** The program is killed after this time. */
  readonly timeoutMs: number;
  /** The program is killed, and has `failed`, if stdout and stderr together exceed this size. */
  readonly outputBytesMax: number;
};

/** A request to the helper process. */
export type RunOrder = {
  readonly id: number;
  /** The programs run in order, until one does not exit with 0. */
  readonly runs: readonly Run[];
  readonly path: string;
  /** Whether the helper may call libnftables instead of running `nft`. */
  readonly mayCall: boolean;
};

/** `text` is the program's standard error, or the reason why it could not run. */
export type Ran =
  | {
      readonly how: 'ended';
      readonly code: number | null;
      readonly signal: string | null;
      readonly out: string;
      readonly text: string;
    }
  | { readonly how: 'missing' | 'failed' | 'late'; readonly text: string };

type Waiting = {
  readonly resolve: (all: readonly Ran[]) => void;
  readonly timer: NodeJS.Timeout;
};
type Hand = { readonly child: ChildProcess; readonly open: Map<number, Waiting> };

let hand: Hand | undefined;
let orders = 0;
/** Becomes false when the helper dies or hangs during a request, because the library may have caused that. */
let mayCall = true;

/**
 * The PATH, and after it the `sbin` beside each of the system's `bin` folders on it. The firewall's programs are there, and cron and
 * Debian's `su` leave those folders out even for root.
 */
const searchPath = (): string => {
  const given = (process.env.PATH ?? '/usr/bin:/bin').split(':');
  const beside = ['/usr/local', '/usr', '']
    .filter((prefix) => given.includes(`${prefix}/bin`))
    .map((prefix) => `${prefix}/sbin`);
  return [...new Set([...given, ...beside])].join(':');
};

/** The helper keeps this process alive only while a request is pending. */
const hold = ({ child, open }: Hand): void => {
  if (open.size > 0) {
    child.ref();
    child.channel?.ref();
  } else {
    child.unref();
    child.channel?.unref();
  }
};

const answer = (to: Hand, id: number, all: readonly Ran[]): void => {
  const waiting = to.open.get(id);
  if (waiting === undefined) return;
  to.open.delete(id);
  clearTimeout(waiting.timer);
  hold(to);
  waiting.resolve(all);
};

/** Fails all pending requests of a helper that is gone. */
const lose = (lost: Hand, text: string): void => {
  if (hand === lost) hand = undefined;
  for (const id of [...lost.open.keys()]) answer(lost, id, [{ how: 'failed', text }]);
};

const notStarted = ({ message }: Error): string => `no process can be started: ${message}`;

const begin = (): Hand => {
  const child = fork(MAIN, [], {
    serialization: 'advanced',
    // The flags of this process are not inherited, because they may enable a profiler or debugger.
    execArgv: ['--no-warnings', '--max-semi-space-size=1'],
    // Inheriting a terminal would make it blocking for this process too, so Ctrl-S would stop the main thread.
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    // A terminal sends Ctrl-C to the whole process group, which would end a program, or the helper before it can ignore signals.
    detached: true,
  });
  (child.stderr as Socket | undefined)?.on('data', (text) => process.stderr.write(text)).unref();
  const begun: Hand = { child, open: new Map() };
  let hasStarted = false;
  child.on('message', (message) => {
    hasStarted = true;
    if (message === 'started') return;
    const { id, all } = message as { readonly id: number; readonly all: readonly Ran[] };
    answer(begun, id, all);
  });
  child.on('error', (fault) => lose(begun, notStarted(fault)));
  child.on('exit', (code, signal) => {
    // At the limit of threads or memory, the helper dies before it has taken any request.
    if (hasStarted && begun.open.size > 0) mayCall = false;
    lose(begun, `the process that starts programs ended with ${signal ?? code}`);
  });
  return begun;
};

/**
 * Runs programs in order in one request, and returns their results up to the first that did not exit with 0. Rejects only if too
 * many calls are pending. If the helper is lost, a single result reports that, however many programs have run.
 */
export const runInTurn = (runs: readonly Run[]): Promise<readonly Ran[]> =>
  new Promise((resolve) => {
    try {
      hand ??= begin();
    } catch (fault) {
      // Node reports a few causes as an event, and throws the others, such as ENOMEM.
      return resolve([{ how: 'failed', text: notStarted(fault as Error) }]);
    }
    const now = hand;
    if (now.open.size >= OPEN_MAX) throw new Error(`more than ${OPEN_MAX} programs at once`);
    const id = ++orders;
    const timer = setTimeout(
      () => {
        // The helper is hung in the library. The next call starts a new helper, which does not use the library.
        mayCall = false;
        if (hand === now) hand = undefined;
        now.child.kill('SIGKILL');
        answer(now, id, [{ how: 'late', text: '' }]);
      },
      runs.reduce((sum, { timeoutMs }) => sum + timeoutMs, ANSWER_MARGIN_MS),
    );
    now.open.set(id, { resolve, timer });
    hold(now);
    const order: RunOrder = { id, runs, path: searchPath(), mayCall };
    // A helper that found no free file descriptor has no channel. Its `error` event fails the request.
    now.child.send?.(order, (fault) => {
      if (fault !== null) lose(now, `the process that starts programs is gone: ${fault.message}`);
    });
  });
