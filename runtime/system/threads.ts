/** Actor threads as the main thread sees them: born, asked with deadlines, terminated in custody. */
import { existsSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { MessageChannel, type MessagePort, Worker } from 'node:worker_threads';
import { expose, wrap } from 'comlink';
import {
  inNative,
  nativeReturns,
  resetCustody,
  seize,
  waitedForProcessorMs,
} from '#native/custody.ts';
import type { LogFields } from '../actor.ts';
import { madeBundle } from '../bundle/folder.js';
import { inSources } from '../bundle/stacks.ts';
import { endpoint } from '../control/endpoint.ts';
import type { Crash } from '../events.ts';
import { entryFile, isBundled } from '../own-modules.ts';
import { heapLimits } from '../thread/heaps.ts';
import { crashReason } from '../thread/host.ts';
import { withDeadline } from '../thread/port.ts';
import { onPosts } from '../thread/posts.ts';
import type { MainControl, Remote, ThreadControl, ThreadEvent, ThreadSetup } from './thread.ts';
import { firstStack } from './whereabouts.ts';

/** How long a native call may keep a thread that is to be terminated. */
const NATIVE_WAIT_MS = 1000;
const LOAD_DEADLINE_MS = 60_000;
const LOOK_MS = 20;
/** How long a thread may take to end that is in no native call that it told us of: it may write to a disk that hangs. */
const GONE_MS = 60_000;
/** For so long it is looked at where a thread is, some hundred times. */
const PROFILE_MS = 100;
const PROFILE_WAIT_MS = 2000;

/**
 * Why a thread is terminated. asked: nobody lives on it any more; killed: from outside, through no fault of its own; faulty: it
 * has gone too far (silence, memory), which is a crash of what it has in hand.
 */
export type End = 'asked' | 'killed' | 'faulty';

export type ThreadExit = {
  /** What Node said: an error that nobody caught, ERR_WORKER_OUT_OF_MEMORY; or why it was terminated; or ''. */
  readonly error: string;
  readonly stack: string;
  /** own: the thread ended by itself. */
  readonly why: End | 'own';
  readonly reason: Crash['reason'];
};

export type Thread = {
  readonly index: number;
  readonly control: Remote<ThreadControl>;
  readonly alive: () => boolean;
  /** False when a native call does not let go of the thread: it lives on, and only the process can end it. */
  terminate(why: End, text?: string, stack?: string): Promise<boolean>;
  native(): boolean;
  /** It has been told to end and has not, or is in a native call: so long the process cannot end in order. */
  clings(): boolean;
  /** Native calls that have come back to it. */
  nativeReturns(): number;
  /** How long it has been ready to run and had no processor, in all, ms. */
  waitedMs(): number;
  /** Where its code is now, innermost first. Rejects where it cannot be asked: it is in native code, or has ended. */
  whereabouts(): Promise<readonly string[]>;
};

export type ThreadListener = {
  readonly event: (event: ThreadEvent) => void;
  readonly exit: (thread: Thread, exit: ThreadExit) => void;
};

/** A thread that has been started and not yet been told who lives on it. */
export type Blank = {
  readonly worker: Worker;
  readonly control: MessagePort;
  readonly calls: MessagePort;
};

export type Boot = {
  readonly name: string;
  /** Modules to import before anything else; it sends a message when it has. */
  readonly preload: readonly string[];
  /** That message says what these actors send. */
  readonly asked?: Pick<ThreadSetup, 'residents' | 'places'> | undefined;
  /** It lives a few small lives before it says so: what it will run has run before. */
  readonly rehearses?: boolean;
  readonly memoryMb: number | undefined;
  readonly codeCache: string | undefined;
};

const ENTRY = new URL('../thread/worker.ts', import.meta.url);
let entry: URL | undefined;

/** Where a process runs the sources, as tests do, its threads still run the bundle of them if it has been made. */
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

/** The variable wins (code-cache.ts). */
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

/** Looks at a thread from outside: also at one that is in a loop, and answers nobody. */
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

/** A thread names lines of the bundle that it runs. */
const namingSources = (event: ThreadEvent): ThreadEvent => {
  if (event.kind === 'log') return { ...event, fields: fieldsInSources(event.fields) };
  if (event.kind !== 'crash' && event.kind !== 'dumped') return event;
  const { dump } = event;
  const crash = { ...event.crash, stack: inSources(event.crash.stack) };
  if (dump === undefined) return { ...event, crash };
  const error = { ...dump.error, stack: inSources(dump.error.stack) };
  return { ...event, crash, dump: { ...dump, error } };
};

/** Tells a blank thread who it is. */
export const spawnThread = (
  { worker, control, calls }: Blank,
  setup: ThreadSetup,
  main: MainControl,
  on: ThreadListener,
): Thread => {
  resetCustody(setup.custody, setup.thread);
  expose(main, endpoint(calls));
  const remote = wrap<ThreadControl>(endpoint(control));
  let alive = true;
  let why: ThreadExit['why'] = 'own';
  let failure: Omit<ThreadExit, 'why'> = { error: '', stack: '', reason: 'crash' };
  let ended: () => void = () => {};
  const gone = new Promise<void>((resolve) => {
    ended = resolve;
  });
  let isEnding = false;
  const isNative = (): boolean => inNative(setup.custody, setup.thread);
  const thread: Thread = {
    index: setup.thread,
    control: remote,
    alive: () => alive,
    native: isNative,
    clings: () => alive && (isEnding || isNative()),
    nativeReturns: () => nativeReturns(setup.custody, setup.thread),
    waitedMs: () => waitedForProcessorMs(setup.custody, setup.thread),
    whereabouts: () => whereaboutsOf(worker),
    terminate: async (wanted, text = '', stack = '') => {
      if (!alive) return true;
      if (why === 'own' || wanted === 'asked') why = wanted;
      if (text !== '') failure = { error: text, stack, reason: 'crash' };
      if (await seize(setup.custody, setup.thread, NATIVE_WAIT_MS)) {
        isEnding = true;
        void worker.terminate();
        return await withDeadline(gone, GONE_MS, 'ending').then(
          () => true,
          () => false,
        );
      }
      // Should the call ever come back, the thread ends right after it.
      void seize(setup.custody, setup.thread, Number.POSITIVE_INFINITY).then(() =>
        worker.terminate(),
      );
      return false;
    },
  };
  onPosts(worker, (event: ThreadEvent) => on.event(namingSources(event)));
  worker.on('error', (error: Error & { code?: string }) => {
    failure = {
      error: `${error.code ?? error.name}: ${error.message}`,
      stack: inSources(error.stack ?? ''),
      reason: crashReason(error),
    };
  });
  worker.on('exit', (code) => {
    alive = false;
    if (why === 'own' && failure.error === '') {
      failure = { ...failure, error: `the thread ended itself with process.exit(${code})` };
    }
    control.close();
    calls.close();
    ended();
    on.exit(thread, { ...failure, why });
  });
  worker.postMessage(setup);
  return thread;
};

/** Rejects when the thread ends before `work` settles, or does not settle in time. Time without a processor does not count. */
export const whileAlive = async <T>(
  thread: Pick<Thread, 'alive' | 'waitedMs'>,
  work: Promise<T>,
  what: string,
  deadlineMs = LOAD_DEADLINE_MS,
): Promise<T> => {
  const [beganMs, waitedMs] = [performance.now(), thread.waitedMs()];
  const isLate = (): boolean => {
    const lastedMs = performance.now() - beganMs;
    return lastedMs > deadlineMs && lastedMs - (thread.waitedMs() - waitedMs) > deadlineMs;
  };
  let timer: NodeJS.Timeout | undefined;
  const given = new Promise<never>((_, reject) => {
    timer = setInterval(() => {
      if (!thread.alive()) reject(new Error(`${what}: the thread ended`));
      else if (isLate()) reject(new Error(`${what}: no answer within ${deadlineMs} ms`));
    }, LOOK_MS);
  });
  try {
    return await Promise.race([work, given]);
  } finally {
    clearInterval(timer);
  }
};

/** Tells all that are alive. Undefined for one that ends meanwhile. */
export const tellAll = <T>(
  threads: readonly Thread[],
  tell: (control: Remote<ThreadControl>) => Promise<T>,
): Promise<(T | undefined)[]> =>
  Promise.all(
    threads
      .filter((thread) => thread.alive())
      .map((thread) =>
        whileAlive(thread, tell(thread.control), 'a change of the tree').catch((error: Error) => {
          if (thread.alive()) throw error;
          return undefined;
        }),
      ),
  );
