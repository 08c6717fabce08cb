/** The main thread's handles on actor threads: it starts them, calls them with deadlines, and terminates them outside native calls. */
import { existsSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { MessageChannel, type MessagePort, Worker } from 'node:worker_threads';
import { expose, wrap } from 'comlink';
import {
  inNative,
  kernelThreadOf,
  nativeReturns,
  resetCustody,
  seize,
  waitedForProcessorMs,
} from '#native/custody.ts';
import { openWakers } from '#native/lanes/wakers.ts';
import { isSleeping } from '#native/processes.ts';
import type { LogFields } from '../actor.ts';
import { madeBundle } from '../bundle/folder.js';
import { inSources } from '../bundle/stacks.ts';
import { endpoint } from '../control/endpoint.ts';
import { restoreCodes } from '../error-codes.ts';
import type { Crash } from '../events.ts';
import { entryFile, isBundled } from '../own-modules.ts';
import { heapLimits } from '../thread/heaps.ts';
import { crashReason } from '../thread/host.ts';
import { withDeadline } from '../thread/port.ts';
import { onPosts } from '../thread/posts.ts';
import { asError, errorTexts, thrownText } from './as-error.ts';
import { type ProgramWindow, windowOn } from './program-window.ts';
import type { MainControl, Remote, ThreadControl, ThreadEvent, ThreadSetup } from './thread.ts';
import { firstStack } from './whereabouts.ts';

/** How long a native call may keep a thread that is to be terminated. */
const NATIVE_WAIT_MS = 1000;
const LOAD_DEADLINE_MS = 60_000;
const LOOK_MS = 20;
/** A longer gap between two looks means that the process was paused. */
const GAP_MS_MAX = 1000;
/** How long a thread may take to end outside a declared native call. It may be writing to a disk that hangs. */
const GONE_MS = 60_000;
/** How long a thread is profiled to find out where it is. This gives about a hundred samples. */
const PROFILE_MS = 100;
const PROFILE_WAIT_MS = 2000;

/**
 * Why a thread is terminated. `asked`: it has no actors left. `killed`: from outside, through no fault of its own. `faulty`: it was
 * unresponsive or exceeded its memory limit, which counts as a crash on the message being handled.
 */
export type End = 'asked' | 'killed' | 'faulty';

export type ThreadExit = {
  /** The error from Node (an uncaught error, ERR_WORKER_OUT_OF_MEMORY), the reason for the termination, or ''. */
  readonly error: string;
  readonly stack: string;
  /** own: the thread ended by itself. */
  readonly why: End | 'own';
  readonly reason: Crash['reason'];
};

export type Thread = {
  readonly index: number;
  readonly control: Remote<ThreadControl>;
  readonly program: ProgramWindow;
  readonly alive: () => boolean;
  /** The `error` of its exit, once it has ended. */
  readonly cause: () => string;
  /** Resolves to false if the thread is stuck in a native call. It keeps running, and only ending the process helps. */
  terminate(why: End, text?: string, stack?: string): Promise<boolean>;
  /** The result of a `terminate` that is under way. */
  ending(): Promise<boolean> | undefined;
  native(): boolean;
  /** Whether the thread is still terminating or is in a native call. Until that is over, the process cannot exit cleanly. */
  clings(): boolean;
  /** The number of the thread's native calls that have returned. */
  nativeReturns(): number;
  /** Total time (ms) that the thread has been runnable but waiting for a processor. */
  waitedMs(): number;
  /** True if the thread is blocked while the process accepts debuggers, so that it may be at a breakpoint. */
  mayBePaused(): boolean;
  /** Samples the thread's stack, innermost frame first. Rejects if the thread is in native code or has ended. */
  whereabouts(): Promise<readonly string[]>;
  /** Resolves when the events that the thread has sent so far have been handled. Answers use another port and can overtake them. */
  eventsRead(): Promise<void>;
};

export type ThreadListener = {
  readonly event: (event: ThreadEvent) => void;
  readonly exit: (thread: Thread, exit: ThreadExit) => void;
};

/** A thread that has been started but has no actors assigned yet. */
export type Blank = {
  readonly worker: Worker;
  readonly control: MessagePort;
  readonly calls: MessagePort;
};

export type Boot = {
  readonly name: string;
  /** Modules to import first. The thread posts a message when it has imported them. */
  readonly preload: readonly string[];
  /** The actors whose sendings the thread includes in that message. */
  readonly asked?: Pick<ThreadSetup, 'residents' | 'places'> | undefined;
  /** If true, the thread warms up the runtime's code with a small actor before it posts that message. */
  readonly rehearses?: boolean;
  readonly memoryMb: number | undefined;
  readonly codeCache: string | undefined;
};

const ENTRY = new URL('../thread/worker.ts', import.meta.url);
let entry: URL | undefined;

/** Even if the process runs from the sources, as in tests, its threads run the bundle if one has been built. */
const entryOfThreads = (): URL => {
  if (isBundled) {
    if (existsSync(ENTRY)) return ENTRY;
    const remedy = 'keep the library out of the bundle of a program (esbuild: --packages=external)';
    throw new Error(`threads start from ${fileURLToPath(ENTRY)}, which does not exist; ${remedy}`);
  }
  const folder = madeBundle(fileURLToPath(new URL('../../', import.meta.url)));
  return folder === undefined
    ? ENTRY
    : new URL(entryFile('runtime/thread/worker.ts'), pathToFileURL(folder));
};

/** An existing NODE_COMPILE_CACHE takes precedence (code-cache.ts). */
const withCache = (folder: string): NodeJS.ProcessEnv => ({
  ...process.env,
  NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE || folder,
});

export const bootThread = (boot: Boot): Blank => {
  const { name, preload: modules, asked, rehearses = false, memoryMb, codeCache } = boot;
  const control = new MessageChannel();
  const calls = new MessageChannel();
  entry ??= entryOfThreads();
  const worker = new Worker(entry, {
    name,
    workerData: { control: control.port1, main: calls.port1, modules, asked, rehearses },
    transferList: [control.port1, calls.port1],
    resourceLimits: heapLimits(memoryMb),
    ...(codeCache === undefined ? {} : { env: withCache(codeCache) }),
  });
  return { worker, control: control.port2, calls: calls.port2 };
};

/** Samples a thread's stack from outside, which works even if the thread is stuck in a loop. */
const whereaboutsOf = async (worker: Worker): Promise<readonly string[]> => {
  const look = async (): Promise<string> => {
    const profiling = await withDeadline(worker.startCpuProfile(), PROFILE_WAIT_MS, 'profiling');
    await pause(PROFILE_MS);
    return withDeadline(profiling.stop(), PROFILE_WAIT_MS, 'profiling');
  };
  return (await firstStack(look)).map(inSources);
};

const fieldsInSources = (fields: LogFields): LogFields =>
  Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [
      name,
      typeof value === 'string' ? inSources(value) : value,
    ]),
  );

/** Maps the bundle positions in a thread's event to source lines. */
const namingSources = (event: ThreadEvent): ThreadEvent => {
  if (event.kind === 'log') {
    const { codes, ...line } = event;
    restoreCodes(codes);
    return { ...line, fields: fieldsInSources(line.fields) };
  }
  if (event.kind !== 'crash' && event.kind !== 'dumped') return event;
  const { dump } = event;
  const crash = { ...event.crash, stack: inSources(event.crash.stack) };
  if (dump === undefined) return { ...event, crash };
  const error = { ...dump.error, stack: inSources(dump.error.stack) };
  return { ...event, crash, dump: { ...dump, error } };
};

/** Describes what a thread has thrown without catching it. */
const failureOf = (fault: unknown): Omit<ThreadExit, 'why'> => {
  const known = asError(fault);
  const { name, message, stack } = errorTexts(known);
  // Of a DOMException, such as the timeout of a `fetch`, Node passes on only the stack.
  const isBare = message === '' && stack !== '';
  const error = isBare ? stack.split('\n')[0]! : `${thrownText(known.code ?? name)}: ${message}`;
  return { error, stack: inSources(stack), reason: crashReason(fault) };
};

const eventsReadOf = (worker: Worker, control: Remote<ThreadControl>): Thread['eventsRead'] => {
  const waiting: (() => void)[] = [];
  onPosts(worker, ({ kind }: ThreadEvent) => {
    if (kind === 'echo') waiting.shift()!();
  });
  return async () => {
    await Promise.all([new Promise<void>((done) => waiting.push(done)), control.echo()]);
  };
};

/** The error of a failed clone does not say where the value is. */
const checkConfigs = ({ residents, places }: ThreadSetup): void => {
  for (const { index, config } of residents) {
    try {
      structuredClone(config);
    } catch (cause) {
      const text = `it cannot be passed to the actor's thread: ${asError(cause).message}`;
      throw new TypeError(`${places[index]!.path}.config: ${text}`, { cause });
    }
  }
};

/** An actor's config may be impossible to clone. Nobody gets a handle on the thread then, so nobody else could end it. */
const sendSetup = (worker: Worker, setup: ThreadSetup): void => {
  try {
    worker.postMessage(setup);
  } catch (error) {
    worker.on('error', () => {}); // The start has already failed.
    void worker.terminate();
    checkConfigs(setup);
    throw error;
  }
};

/** Ends a worker outside its native calls. `gone` resolves at its exit. */
const stopperOf = (worker: Worker, { custody, thread }: ThreadSetup, gone: Promise<void>) => {
  let hasSeized = false;
  // Each actor of a thread may ask for its end, and each call of `worker.terminate` adds a listener.
  let termination: Promise<number> | undefined;
  const end = (): Promise<number> => (termination ??= worker.terminate());
  const stop = async (): Promise<boolean> => {
    if (await seize(custody, thread, NATIVE_WAIT_MS)) {
      hasSeized = true;
      void end();
      return await withDeadline(gone, GONE_MS, 'ending').then(
        () => true,
        () => false,
      );
    }
    // Should the call ever come back, the thread ends right after it.
    void seize(custody, thread, Number.POSITIVE_INFINITY).then(end);
    return false;
  };
  return { stop, hasSeized: () => hasSeized };
};

const acceptsDebuggers = (): boolean =>
  process.features.inspector && process.getBuiltinModule('node:inspector').url() !== undefined;

/**
 * comlink keeps this function until the thread's proxy has been collected. A closure of `spawnThread` would hold that proxy, so the
 * thread's handle and its system would stay in memory for ever.
 */
const wakerOf = ({ wakers: memory, thread }: ThreadSetup): (() => void) => {
  const wakers = openWakers(memory);
  return () => wakers.posted(thread);
};

/** Sends a blank thread its setup, and returns a handle on the thread. */
export const spawnThread = (
  { worker, control, calls }: Blank,
  setup: ThreadSetup,
  main: MainControl,
  on: ThreadListener,
): Thread => {
  resetCustody(setup.custody, setup.thread);
  sendSetup(worker, setup);
  const posted = wakerOf(setup);
  expose(main, endpoint(calls, posted));
  const remote = wrap<ThreadControl>(endpoint(control, posted));
  let alive = true;
  let why: ThreadExit['why'] = 'own';
  let failure: Omit<ThreadExit, 'why'> = { error: '', stack: '', reason: 'crash' };
  const gone = Promise.withResolvers<void>();
  const stopper = stopperOf(worker, setup, gone.promise);
  let ending: Promise<boolean> | undefined;
  const isNative = (): boolean => inNative(setup.custody, setup.thread);
  const thread: Thread = {
    index: setup.thread,
    control: remote,
    program: windowOn(control, posted, setup.offHeapMb),
    alive: () => alive,
    cause: () => failure.error,
    native: isNative,
    clings: () => alive && (stopper.hasSeized() || isNative()),
    nativeReturns: () => nativeReturns(setup.custody, setup.thread),
    waitedMs: () => waitedForProcessorMs(setup.custody, setup.thread),
    mayBePaused: () =>
      acceptsDebuggers() && isSleeping(kernelThreadOf(setup.custody, setup.thread)),
    whereabouts: () => whereaboutsOf(worker),
    eventsRead: eventsReadOf(worker, remote),
    ending: () => ending,
    terminate: async (wanted, text = '', stack = '') => {
      if (!alive) return true;
      if (why === 'own' || wanted === 'asked') why = wanted;
      if (text !== '') failure = { error: text, stack, reason: 'crash' };
      ending = stopper.stop().finally(() => {
        ending = undefined;
      });
      return ending;
    },
  };
  onPosts(worker, (event: ThreadEvent) => on.event(namingSources(event)));
  worker.on('error', (fault: unknown) => {
    failure = failureOf(fault);
  });
  worker.on('exit', (code) => {
    alive = false;
    if (why === 'own' && failure.error === '') {
      failure = { ...failure, error: `the thread ended itself with process.exit(${code})` };
    }
    control.close();
    calls.close();
    gone.resolve();
    on.exit(thread, { ...failure, why });
  });
  return thread;
};

const endedText = (cause: string): string =>
  cause.startsWith('the thread ended') ? cause : `the thread ended${cause && `: ${cause}`}`;

/** Rejects when the thread ends before `work` settles, or does not settle in time. Time without a processor does not count. */
export const whileAlive = async <T>(
  thread: Pick<Thread, 'alive' | 'cause' | 'waitedMs'>,
  work: Promise<T>,
  what: string,
  deadlineMs = LOAD_DEADLINE_MS,
): Promise<T> => {
  // The time counts from the first look. Nearly all calls are answered before it, and `waitedMs` reads a file.
  let waitedMs: number | undefined;
  let lookedMs: number | undefined;
  let lastedMs = 0;
  const isLate = (): boolean => {
    const nowMs = performance.now();
    waitedMs ??= thread.waitedMs();
    lastedMs += Math.min(nowMs - (lookedMs ?? nowMs), GAP_MS_MAX);
    lookedMs = nowMs;
    return lastedMs > deadlineMs && lastedMs - (thread.waitedMs() - waitedMs) > deadlineMs;
  };
  let timer: NodeJS.Timeout | undefined;
  const given = new Promise<never>((_, reject) => {
    timer = setInterval(() => {
      if (!thread.alive()) reject(new Error(`${what}: ${endedText(thread.cause())}`));
      else if (isLate()) reject(new Error(`${what}: no answer within ${deadlineMs} ms`));
    }, LOOK_MS);
  });
  try {
    return await Promise.race([work, given]);
  } catch (fault) {
    throw asError(fault);
  } finally {
    clearInterval(timer);
  }
};

/** Makes a call on every live thread. The result is undefined for a thread that ends meanwhile. */
export const tellAll = <T>(
  threads: readonly Thread[],
  tell: (control: Remote<ThreadControl>, thread: Thread) => Promise<T>,
): Promise<(T | undefined)[]> =>
  Promise.all(
    threads
      .filter((thread) => thread.alive())
      .map((thread) =>
        whileAlive(thread, tell(thread.control, thread), 'a change of the tree').catch(
          (error: Error) => {
            if (thread.alive()) throw error;
            return undefined;
          },
        ),
      ),
  );
